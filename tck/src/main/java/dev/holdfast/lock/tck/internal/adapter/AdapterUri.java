package dev.holdfast.lock.tck.internal.adapter;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.LockAdapter;
import dev.holdfast.lock.tck.MissingHook;
import dev.holdfast.lock.tck.internal.catalog.LockKind;
import dev.holdfast.lock.tck.internal.fixture.LockDriver;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Passes an adapter to a child process, in place of a provider's URI. */
public final class AdapterUri {
    private static final String SCHEME = "tck-adapter:";

    private AdapterUri() {}

    static String of(AdaptedLock lock) {
        if (!(lock.connector() instanceof AdapterClass type)) {
            throw new MissingHook(
                    "A child process", "it cannot call a Connector; pass the adapter's class to AdapterTck.of");
        }
        String servers = lock.servers().stream()
                .map(server -> server.getHostString() + " " + server.getPort())
                .collect(Collectors.joining(","));
        return Stream.concat(Stream.of(servers, lock.kind(), lock.lease(), lock.declared()), type.words().stream())
                .map(word -> URLEncoder.encode(word.toString(), UTF_8))
                .collect(Collectors.joining("/", SCHEME, ""));
    }

    public static boolean matches(String uri) {
        return uri.startsWith(SCHEME);
    }

    /** Connects the adapter, and uses it once, so that class loading does not consume the first lease. */
    public static LockDriver open(String uri) throws InterruptedException {
        AdaptedLock lock = parse(uri);
        AdapterDriver driver = AdapterDriver.direct(lock);
        driver.tryAcquire(LockRequest.of(AdapterDriver.newLockName())).ifPresent(Lease::close);
        return driver;
    }

    private static AdaptedLock parse(String uri) {
        List<String> words = Stream.of(uri.substring(SCHEME.length()).split("/", -1))
                .map(word -> URLDecoder.decode(word, UTF_8))
                .toList();
        List<InetSocketAddress> servers = Stream.of(words.get(0).split(",", -1))
                .map(server -> server.split(" ", -1))
                .map(parts -> new InetSocketAddress(parts[0], Integer.parseInt(parts[1])))
                .toList();
        try {
            Class<? extends LockAdapter> type = Class.forName(words.get(4)).asSubclass(LockAdapter.class);
            return new AdaptedLock(
                    servers,
                    new AdapterClass(type, servers.size(), words.subList(5, words.size())),
                    LockKind.valueOf(words.get(1)),
                    Duration.parse(words.get(2)),
                    Boolean.parseBoolean(words.get(3)));
        } catch (ClassNotFoundException e) {
            throw new IllegalStateException("the adapter " + words.get(4) + " is not on java.class.path", e);
        }
    }
}
