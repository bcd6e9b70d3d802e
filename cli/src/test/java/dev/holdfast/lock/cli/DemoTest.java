package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.cli.demo.Demo;
import dev.holdfast.lock.cli.demo.DemoEnvironment;
import dev.holdfast.lock.spi.LockProvider;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** The demo detects providers that violate their guarantees. */
class DemoTest {
    private final StringWriter out = new StringWriter();
    private final AtomicInteger clients = new AtomicInteger();

    private boolean run(LockProvider provider) throws InterruptedException {
        LockOptions options = LockOptions.builder("memory").build();
        try (DemoEnvironment environment = DemoEnvironment.on(provider, options)) {
            return new Demo(environment, new PrintWriter(out)).run();
        }
    }

    @Test
    void aCorrectProviderPasses() throws Exception {
        assertThat(run(new AlteredProvider(() -> "one", () -> OptionalLong::of, Fencing.ORDERED)))
                .as("%s", out)
                .isTrue();
    }

    @Test
    void detectsALockThatDoesNotExclude() throws Exception {
        // Each client has its own server.
        LockProvider broken = new AlteredProvider(
                () -> "server-" + clients.incrementAndGet(), () -> OptionalLong::of, Fencing.ORDERED);
        assertThat(run(broken)).as("%s", out).isFalse();
        assertThat(out.toString()).contains("FAILED: updates were lost; tokens do not rise from grant to grant");
    }

    @Test
    void detectsTokensThatDoNotRise() throws Exception {
        // Each client counts its own grants, so tokens repeat in whatever order the clients take turns.
        LockProvider broken = new AlteredProvider(
                () -> "one",
                () -> {
                    AtomicInteger grants = new AtomicInteger();
                    return token -> OptionalLong.of(grants.incrementAndGet());
                },
                Fencing.ORDERED);
        assertThat(run(broken)).as("%s", out).isFalse();
        assertThat(out.toString())
                .contains("final count: 36 of 36")
                .contains("FAILED: tokens do not rise from grant to grant; B's token is not greater than A's");
    }

    @Test
    void explainsTheConsequenceOfMissingFencing() throws Exception {
        LockProvider unfenced = new AlteredProvider(() -> "one", () -> token -> OptionalLong.empty(), Fencing.NONE);
        assertThat(run(unfenced)).as("%s", out).isTrue();
        assertThat(out.toString())
                .contains("tokens strictly rising: this backend has none")
                .contains("this backend has no fencing tokens, so the stock cannot recognize A's write as late")
                .contains("lease: LOST")
                .contains("stock = 9")
                .contains("This backend has no fencing, so late writes get through")
                .doesNotContain("REFUSED");
    }
}
