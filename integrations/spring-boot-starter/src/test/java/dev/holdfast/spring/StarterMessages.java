package dev.holdfast.spring;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Logger;

/** Collects the starter's log, each message after its level. Other tests use the same logger, so run isolated. */
final class StarterMessages implements AutoCloseable {
    private final Logger logger = Logger.getLogger("dev.holdfast.spring");
    private final List<String> lines = new CopyOnWriteArrayList<>();

    StarterMessages() {
        logger.setFilter(entry -> !lines.add(entry.getLevel() + " " + entry.getMessage()));
    }

    List<String> startingWith(String text) {
        return lines.stream().filter(line -> line.startsWith(text)).toList();
    }

    @Override
    public void close() {
        logger.setFilter(null);
    }
}
