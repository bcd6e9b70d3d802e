package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.CredentialsCache;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CredentialsTest extends VirtualTimeTestBase {
    private static final Credentials OLD = new Credentials("app", "old-secret");
    private static final Credentials NEW = new Credentials("app2", "new-secret");

    private final CompletableFuture<LockOptions> received = new CompletableFuture<>();
    private final AtomicReference<Supplier<Credentials>> store = new AtomicReference<>(() -> OLD);
    private final AtomicInteger reads = new AtomicInteger();

    @TempDir
    Path dir;

    /** The memory provider with a login. */
    private class Rotating implements LockProvider {
        private final MemoryLockProvider memory = MemoryLockProvider.on(link);

        @Override
        public int spiLevel() {
            return SPI_LEVEL;
        }

        @Override
        public String scheme() {
            return "memory";
        }

        @Override
        public LockGuarantees declared() {
            return memory.declared();
        }

        @Override
        public List<Option<?>> options() {
            return List.of(CredentialsCache.PASSWORD_FILE);
        }

        @Override
        public LockBackend open(LockOptions options, TimeSource clock) throws BackendException {
            received.complete(options);
            return memory.open(LockOptions.builder("memory").build(), clock);
        }
    }

    private LockOptions.Builder supplied() {
        return LockOptions.builder("memory").credentials(() -> {
            reads.incrementAndGet();
            return store.get().get();
        });
    }

    private LockOptions.Builder fromFile(Path file) {
        return LockOptions.builder("memory").user("app").option("password-file", file.toString());
    }

    private LockClient connect(LockOptions.Builder options) {
        return LockClient.open(new Rotating(), options.build(), time);
    }

    private CredentialsCache cache() {
        return CredentialsCache.of(received.join());
    }

    private static Credentials outage() {
        throw new IllegalStateException("cannot parse old-secret");
    }

    @Test
    void theSupplierIsAskedEveryTenSecondsUntilTheClientCloses() throws Exception {
        timed(() -> {
            LockClient client = connect(supplied());
            assertThat(received.join().password()).contains(OLD.password());
            store.set(() -> NEW);
            time.sleep(s(11));
            assertThat(cache().current()).isEqualTo(NEW);
            client.close();
            time.sleep(s(60));
            assertThat(reads).hasValue(2);
        });
    }

    @Test
    void aRejectionIsFinalOnlyAfterTheSupplierHasRepeatedTheValue() throws Exception {
        timed(() -> {
            try (LockClient client = connect(supplied())) {
                assertThat(cache().mayBeOutdated(OLD)).isTrue();
                time.sleep(s(1));
                assertThat(cache().mayBeOutdated(OLD)).isFalse();
                time.sleep(s(60));
                store.set(() -> NEW);
                assertThat(cache().mayBeOutdated(OLD)).as("a later rotation").isTrue();
                time.sleep(ms(1));
                assertThat(cache().current()).isEqualTo(NEW);
                assertThat(cache().mayBeOutdated(OLD)).as("a login in flight").isTrue();
            }
        });
    }

    @Test
    void aStormOfRejectionsDoesNotReachTheSupplier() throws Exception {
        timed(() -> {
            try (LockClient client = connect(supplied())) {
                for (int i = 0; i < 1000; i++) {
                    cache().mayBeOutdated(OLD);
                    time.sleep(ms(1));
                }
                assertThat(reads.get()).isBetween(2, 6);
            }
        });
    }

    @Test
    void aFailingSupplierKeepsTheLastValueAndWarnsOnceWithoutItsMessage() throws Exception {
        timed(() -> {
            try (LockClient client = connect(supplied())) {
                store.set(CredentialsTest::outage);
                assertThat(cache().mayBeOutdated(OLD)).isTrue();
                time.sleep(s(35));
                assertThat(cache().current()).isEqualTo(OLD);
                assertThat(cache().mayBeOutdated(OLD)).isTrue();
                assertThat(warnings)
                        .singleElement()
                        .asString()
                        .contains("IllegalStateException")
                        .doesNotContain("secret");
            }
        });
    }

    @Test
    void aHangingSupplierIsCalledOnceAndReported() throws Exception {
        timed(() -> {
            try (LockClient client = connect(supplied())) {
                store.set(() -> {
                    try {
                        time.sleep(s(50));
                    } catch (InterruptedException e) {
                        throw new AssertionError(e);
                    }
                    return NEW;
                });
                time.sleep(s(45));
                client.acquire(X).close();
                assertThat(reads).hasValue(2);
                assertThat(warnings).singleElement().asString().contains("give its calls a timeout");
            }
        });
    }

    @Test
    void aLazyClientWaitsForItsFirstCredentials() throws Exception {
        timed(() -> {
            store.set(CredentialsTest::outage);
            assertThatThrownBy(() -> connect(supplied())).isInstanceOf(LockUnavailableException.class);
            try (LockClient client = connect(supplied().option("connect", "lazy"))) {
                time.schedule(() -> store.set(() -> NEW), time.nanoTime() + s(3).toNanos());
                client.acquire(X).close();
                assertThat(received.join().user()).contains(NEW.user());
            }
        });
    }

    @Test
    void thePasswordFileLosesOnlyItsFinalLineBreaksAndMayBeEmptyForAMoment() throws Exception {
        Path file = Files.writeString(dir.resolve("password"), " pä ss \r\n\r\n\n");
        timed(() -> {
            try (LockClient client = connect(fromFile(file))) {
                Files.writeString(file, "");
                time.sleep(s(11));
                assertThat(cache().current()).isEqualTo(new Credentials("app", " pä ss "));
                Files.writeString(file, "second");
                time.sleep(s(10));
                assertThat(cache().current()).isEqualTo(new Credentials("app", "second"));
            }
        });
    }

    /** The memory provider behind a server that refuses every connection. */
    private LockProvider refusing(boolean becauseOfLogin) {
        return new Rotating() {
            @Override
            public LockBackend open(LockOptions options, TimeSource clock) throws BackendException {
                CredentialsCache cache = CredentialsCache.of(options);
                boolean mayChange = becauseOfLogin && cache.mayBeOutdated(cache.current());
                String message = becauseOfLogin ? "check the password" : "refused";
                throw mayChange
                        ? BackendException.outdatedLogin(message, null)
                        : new BackendException(BackendException.Kind.REFUSED, message, null);
            }
        };
    }

    @ParameterizedTest
    @CsvSource({
        "'secret ', true, true",
        "'\tsecret', true, true",
        "'secret\u00a0', true, true",
        "'a secret', true, false",
        "'secret ', false, false"
    })
    void outerWhiteSpaceIsNamedIfThePasswordWasRejected(String password, boolean rejected, boolean named)
            throws Exception {
        Path file = Files.writeString(dir.resolve("password"), password + "\n");
        timed(() -> {
            for (String connect : List.of("eager", "lazy")) {
                LockOptions options = fromFile(file).option("connect", connect).build();
                assertThatThrownBy(() -> {
                            try (LockClient client = LockClient.open(refusing(rejected), options, time)) {
                                client.acquire(X).close();
                            }
                        })
                        .isInstanceOf(LockRefusedException.class)
                        .hasMessageNotContaining("secret")
                        .matches(refusal -> String.valueOf(refusal.getMessage()).contains("white space") == named);
            }
        });
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "`secret `|white space",
                "\"secret\"|quotes",
                "'secret'|quotes",
                "`secret\nmore`|second line",
                "secret?tls=true|further option"
            })
    void aLikelyMistakeInAFixedPasswordIsNamed(String password, String mistake) {
        LockOptions options =
                LockOptions.builder("memory").user("app").password(password).build();
        assertThatThrownBy(() -> LockClient.open(refusing(true), options, time))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining(mistake)
                .hasMessageNotContaining("secret");
    }

    @Test
    void unusableSourcesAreRefusedWithoutSecrets() throws Exception {
        Path binary = Files.write(dir.resolve("binary"), new byte[] {-1, -2});
        Path huge = Files.write(dir.resolve("huge"), new byte[70_000]);
        assertRefused(fromFile(Path.of("misplaced-secret")), "does not exist");
        assertRefused(fromFile(dir), OS.WINDOWS.isCurrentOs() ? "denies access" : "names a file");
        assertRefused(fromFile(binary), "not UTF-8");
        assertRefused(fromFile(huge), "larger than 65536 bytes");
        assertRefused(fromFile(huge).password("secret"), "only one of");
        assertRefused(supplied().option("password-file", "secret"), "only one of");
        assertThat(OLD).hasToString("app:***");
    }

    private void assertRefused(LockOptions.Builder options, String cause) {
        assertThatThrownBy(() -> connect(options))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining(cause)
                .hasMessageNotContaining("secret");
    }

    @Test
    void aProviderThatCannotRotateDoesNotIgnoreTheSupplier() {
        assertThatThrownBy(() -> LockClient.open(provider, supplied().build(), time))
                .isInstanceOf(LockConfigurationException.class)
                .hasMessageContaining("cannot use a credentials supplier");
        assertThat(reads).hasValue(0);
    }

    @Test
    void aFailedFirstCallShowsWhereTheSupplierFailedButNotItsMessage() {
        store.set(CredentialsTest::outage);
        assertThatThrownBy(() -> connect(supplied())).satisfies(failure -> {
            StringWriter trace = new StringWriter();
            failure.printStackTrace(new PrintWriter(trace));
            assertThat(trace.toString())
                    .contains("IllegalStateException", "CredentialsTest.outage")
                    .doesNotContain("secret");
        });
    }

    /** Kotlin and Groovy lambdas throw checked exceptions like this. */
    @SuppressWarnings("unchecked")
    private static <E extends Exception> Credentials throwUndeclared(Exception failure) throws E {
        throw (E) failure;
    }

    @Test
    void anUndeclaredCheckedExceptionOfTheSupplierIsAnOutageToo() throws Exception {
        timed(() -> {
            store.set(() -> throwUndeclared(new IOException("no connection")));
            assertThatThrownBy(() -> connect(supplied())).isInstanceOf(LockUnavailableException.class);
        });
    }
}
