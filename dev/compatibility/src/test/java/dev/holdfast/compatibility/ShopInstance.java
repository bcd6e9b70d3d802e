package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;

/** A process of the application in {@code fenced-shop}, which makes one sale at a time. */
final class ShopInstance implements AutoCloseable {
    private final Consumer.Run run;
    private int sale;

    ShopInstance(String platform, List<String> properties) throws IOException {
        run = Consumer.of(platform, "fenced-shop").start("shop.Shop", properties);
    }

    void awaitStart() throws Exception {
        run.awaitLog("Started Shop");
    }

    void sell(String method) throws IOException {
        run.send(++sale + " " + method + " never");
    }

    /** Starts a sale, and returns when it waits at the step. */
    void sellUntil(String method, String step) throws Exception {
        run.send(++sale + " " + method + " " + step);
        run.awaitLog("sale " + sale + " paused");
    }

    void proceed() throws IOException {
        run.send("proceed");
    }

    /** Waits for the sale to end, and returns whether the application considers it committed. */
    boolean committed() throws Exception {
        return run.awaitLog("sale " + sale + " (committed|rejected)").group(1).equals("committed");
    }

    void signal(String name) throws Exception {
        Process kill = new ProcessBuilder(
                        "sh", "-c", "kill -" + name + " " + run.process().pid())
                .start();
        assertThat(kill.waitFor()).isZero();
    }

    @Override
    public void close() {
        run.close();
    }
}
