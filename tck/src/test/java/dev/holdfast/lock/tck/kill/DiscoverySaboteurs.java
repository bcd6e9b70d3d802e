package dev.holdfast.lock.tck.kill;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.ReleaseSignals.Subscription;
import dev.holdfast.lock.spi.TimeSource;
import java.util.List;
import java.util.function.UnaryOperator;

/** Backends with a defect in provider discovery, option parsing or declared guarantees. */
final class DiscoverySaboteurs {
    private DiscoverySaboteurs() {}

    private static BackendInterceptor reporting(UnaryOperator<List<String>> change) {
        return new BackendInterceptor() {
            @Override
            LockBackend open(LockProvider provider, LockOptions options, TimeSource time) throws BackendException {
                try {
                    return provider.open(options, time);
                } catch (LockConfigurationException e) {
                    throw new LockConfigurationException("cannot open", change.apply(e.problems()));
                }
            }
        };
    }

    static List<Saboteur> all() {
        return List.of(
                Saboteur.of(
                        "has an invalid scheme",
                        () -> new BackendInterceptor() {
                            @Override
                            String scheme(LockProvider provider) {
                                return "Memory!";
                            }
                        },
                        "the scheme is \"Memory!\"",
                        "D1_schemeHasExactlyOneProvider",
                        "D1_providerHasAMarkerFileForShadedJars"),
                Saboteur.of(
                        "does not name the invalid option",
                        () -> reporting(problems -> List.of("an option is wrong")),
                        "does not name the unknown option",
                        "D2_unknownOptionIsRejectedByName",
                        "D2_optionsAreValidatedBeforeConnecting",
                        "D3_allProblemsAreReportedTogether"),
                Saboteur.of(
                        "does not list the valid options",
                        () -> reporting(problems -> problems.stream()
                                .map(p -> p.replace(LockOptions.CLOSE_TIMEOUT.name(), ""))
                                .toList()),
                        "does not list the option",
                        "D2_unknownOptionIsRejectedByName"),
                Saboteur.of(
                        "reports one problem at a time",
                        () -> reporting(problems -> problems.subList(0, 1)),
                        "does not mention",
                        "D3_allProblemsAreReportedTogether"),
                Saboteur.of(
                        "connects before it checks its options",
                        () -> new BackendInterceptor() {
                            @Override
                            LockBackend open(LockProvider provider, LockOptions options, TimeSource time)
                                    throws BackendException {
                                try {
                                    LockBackend first = provider.open(
                                            LockOptions.builder("memory").build(), time);
                                    Subscription probe = ((ReleaseSignals) first)
                                            .subscribe("probe", () -> {}, time.nanoTime() + 1_000_000);
                                    probe.close();
                                } catch (InterruptedException e) {
                                    Thread.currentThread().interrupt();
                                }
                                return provider.open(options, time);
                            }
                        },
                        "not reported as LockConfigurationException",
                        "D2_optionsAreValidatedBeforeConnecting"),
                Saboteur.of(
                        "claims more in effect than it declares",
                        () -> new BackendInterceptor() {
                            @Override
                            LockGuarantees declared(LockProvider provider) {
                                return provider.declared().toBuilder()
                                        .fairness(Fairness.NONE)
                                        .build();
                            }
                        },
                        "fairness is FIFO in effect",
                        "D4_effectiveGuaranteesDoNotExceedDeclaredOnes",
                        "D5_effectiveGuaranteesAreUnconditionalAndExplained"),
                Saboteur.of(
                        "has needs in its effective guarantees",
                        () -> new BackendInterceptor() {
                            @Override
                            Observed observed(Client client) {
                                return new Observed(
                                        client.memory.observed().effective().toBuilder()
                                                .needs("a good day")
                                                .build(),
                                        List.of("none"));
                            }
                        },
                        "but these need [a good day]",
                        "D5_effectiveGuaranteesAreUnconditionalAndExplained"),
                Saboteur.of(
                                "does not explain a lowered guarantee",
                                () -> new BackendInterceptor() {
                                    @Override
                                    Observed observed(Client client) {
                                        return new Observed(
                                                client.memory.observed().effective(), List.of());
                                    }
                                },
                                "no observation says why",
                                "D5_effectiveGuaranteesAreUnconditionalAndExplained")
                        .onUnfairServer(),
                Saboteur.of(
                        "shows the password in an error",
                        () -> new BackendInterceptor() {
                            @Override
                            LockBackend open(LockProvider provider, LockOptions options, TimeSource time)
                                    throws BackendException {
                                if (options.password().isPresent()) {
                                    throw new LockConfigurationException(
                                            "cannot log in",
                                            List.of("wrong password: "
                                                    + options.password().get()));
                                }
                                return provider.open(options, time);
                            }
                        },
                        "the password is shown",
                        "D7_secretsAreNotShown"));
    }
}
