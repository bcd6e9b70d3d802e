package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import java.nio.charset.StandardCharsets;
import java.text.Normalizer;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.function.UnaryOperator;
import java.util.zip.CRC32;

/** Backends with a defect in mapping lock names and namespaces. */
final class NamesSaboteurs {
    private NamesSaboteurs() {}

    private static BackendInterceptor named(UnaryOperator<String> mapping) {
        return new BackendInterceptor() {
            @Override
            AcquireAttempt attempt(AcquireAttempt attempt) {
                return new ForwardingAttempt(attempt) {
                    @Override
                    public String name() {
                        return mapping.apply(super.name());
                    }
                };
            }

            @Override
            Subscription subscribe(Client client, String name, Runnable mayBeFree, long deadline)
                    throws BackendException, InterruptedException {
                return super.subscribe(client, mapping.apply(name), mayBeFree, deadline);
            }
        };
    }

    private static Saboteur names(String name, UnaryOperator<String> mapping) {
        return Saboteur.of(
                name, () -> named(mapping), "is the same lock to the backend", "M3_differentNamesAreDifferentLocks");
    }

    private static String crc32(String name) {
        CRC32 sum = new CRC32();
        sum.update(name.getBytes(StandardCharsets.UTF_8));
        return Long.toString(sum.getValue());
    }

    static List<Saboteur> all() {
        return List.of(
                names("ignores case", n -> n.toLowerCase(Locale.ROOT)),
                names("ignores trailing whitespace", String::stripTrailing),
                names("locks on a CRC-32 of the name", n -> n.startsWith("tck-") ? n : crc32(n)),
                names("ends names at a NUL", n -> n.indexOf('\0') > 0 ? n.substring(0, n.indexOf('\0')) : n),
                names("cuts names at 64 characters", n -> n.substring(0, Math.min(64, n.length()))),
                names("applies Unicode normalisation", n -> Normalizer.normalize(n, Normalizer.Form.NFC)),
                names("normalizes paths", n -> n.replaceAll("/+", "/")),
                names("keys names by their hash code", n -> n.startsWith("tck-") ? n : Integer.toString(n.hashCode())),
                Saboteur.of(
                        "has no namespaces",
                        () -> new BackendInterceptor() {
                            @Override
                            LockBackend open(LockProvider provider, LockOptions options, TimeSource time)
                                    throws BackendException {
                                provider.open(options, time).close();
                                return provider.open(
                                        LockOptions.builder("memory").build(), time);
                            }
                        },
                        "which only clients with other namespaces hold",
                        "M4_namespacesAreIsolated",
                        "F1_tokensRiseBeyondIntAndDoubleLimits"),
                Saboteur.of(
                        "joins namespace and name by a dot",
                        () -> new BackendInterceptor() {
                            @Override
                            LockBackend open(LockProvider provider, LockOptions options, TimeSource time)
                                    throws BackendException {
                                String namespace =
                                        options.reader(provider.options()).get(LockOptions.NAMESPACE);
                                if (!List.of("tck", "tck.a").contains(namespace)) {
                                    return provider.open(options, time);
                                }
                                LockBackend joined = provider.open(
                                        LockOptions.builder("memory")
                                                .option("namespace", "joined")
                                                .build(),
                                        time);
                                return new Joined(joined, namespace);
                            }
                        },
                        "in the namespace tck.a is busy",
                        "M4_namespacesAreIsolated"),
                Saboteur.of(
                        "refuses names with a slash",
                        () -> new BackendInterceptor() {
                            @Override
                            AcquireResult acquire(Client client, AcquireAttempt attempt, long deadline)
                                    throws BackendException, InterruptedException {
                                if (attempt.name().contains("/")) {
                                    throw new BackendException(BackendException.Kind.REFUSED, "invalid path", null);
                                }
                                return client.memory.acquire(attempt, deadline);
                            }
                        },
                        "LockRefusedException",
                        "M1_anyStringUpTo1024BytesIsAName",
                        "M3_differentNamesAreDifferentLocks",
                        "M4_namespacesAreIsolated"));
    }

    private record Joined(LockBackend memory, String namespace) implements LockBackend, Inspection {
        private static final Map<AcquireAttempt, AcquireAttempt> ATTEMPTS =
                Collections.synchronizedMap(new WeakHashMap<>());

        private AcquireAttempt of(AcquireAttempt attempt) {
            return ATTEMPTS.computeIfAbsent(attempt, a -> new BackendInterceptor.ForwardingAttempt(a) {
                @Override
                public String name() {
                    return namespace + "." + super.name();
                }
            });
        }

        @Override
        public Observed observed() {
            return memory.observed();
        }

        @Override
        public Duration effectiveLease(Duration requested, boolean renewed) {
            return memory.effectiveLease(requested, renewed);
        }

        @Override
        public AcquireResult acquire(AcquireAttempt attempt, long deadline)
                throws BackendException, InterruptedException {
            return memory.acquire(of(attempt), deadline);
        }

        @Override
        public boolean abandon(AcquireAttempt attempt, long deadline) throws BackendException, InterruptedException {
            return memory.abandon(of(attempt), deadline);
        }

        @Override
        public LockStatus inspect(String name, long deadline) throws BackendException, InterruptedException {
            return ((Inspection) memory).inspect(namespace + "." + name, deadline);
        }

        @Override
        public boolean revoke(String name, String holder, long deadline) throws BackendException, InterruptedException {
            return ((Inspection) memory).revoke(namespace + "." + name, holder, deadline);
        }

        @Override
        public void close() {}
    }
}
