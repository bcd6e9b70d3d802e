package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.internal.SystemTime;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.internal.memory.MemoryServer;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import dev.holdfast.lock.tck.Route;
import dev.holdfast.lock.tck.internal.catalog.Profile;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.io.TempDir;

/** Runs saboteurs on real time, for the checks that need real threads, connections or processes. */
abstract class RealTimeKillSupport {
    private static final AtomicReference<BackendInterceptor> CURRENT = new AtomicReference<>();

    /** The URI with which child processes open their clients. */
    static String uri = "memory:";

    static class Sabotaged extends LockProviderTck {
        @Override
        protected Harness harness() {
            BackendInterceptor interceptor = Objects.requireNonNull(CURRENT.get());
            MemoryServer server = MemoryServer.create(new SystemTime());
            return new Harness() {
                @Override
                public Route route() {
                    LockProvider provider = interceptor.around(MemoryLockProvider.on(server.link()), server);
                    return new Route() {
                        @Override
                        public LockProvider provider() {
                            return provider;
                        }

                        @Override
                        public LockOptions.Builder options() {
                            return LockOptions.builder("memory");
                        }

                        @Override
                        public int connections() {
                            return 1;
                        }
                    };
                }

                @Override
                public Duration lease() {
                    return Duration.ofMillis(400);
                }

                @Override
                public String uri() {
                    return uri;
                }

                @Override
                public void pause() {}

                @Override
                public void resume() {}
            };
        }
    }

    @TempDir
    Path reports = Path.of("");

    /** Asserts that the check reports a violation whose message contains one of the fragments. */
    void assertDetects(BackendInterceptor interceptor, String check, String... messages) throws Exception {
        CURRENT.set(interceptor);
        assertThat(CheckRunner.failures(Sabotaged.class, List.of(check), reports, Profile.current())
                        .values())
                .singleElement()
                .satisfies(text -> assertThat(text)
                        .containsAnyOf(CheckRunner.VIOLATION, CheckRunner.TIMED_OUT)
                        .containsAnyOf(messages));
    }

    /** Claims to exclude other processes, but each process has its own lock table. */
    static class OneTableForEachProcess extends BackendInterceptor {
        @Override
        LockGuarantees declared(LockProvider provider) {
            return withServerScope(provider.declared());
        }

        @Override
        LockBackend.Observed observed(Client client) {
            return new LockBackend.Observed(
                    withServerScope(client.memory.observed().effective()), List.of("none"));
        }

        LockGuarantees withServerScope(LockGuarantees g) {
            return g.toBuilder().scope(Scope.SERVER).build();
        }
    }
}
