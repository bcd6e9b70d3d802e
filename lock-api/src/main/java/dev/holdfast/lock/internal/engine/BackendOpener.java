package dev.holdfast.lock.internal.engine;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.internal.OptionFiles;
import dev.holdfast.lock.internal.config.CredentialsRefresher;
import dev.holdfast.lock.internal.engine.request.EngineConfig;
import dev.holdfast.lock.internal.engine.request.EngineErrors;
import dev.holdfast.lock.internal.engine.request.Shortfall;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.LockProvider;
import java.util.List;
import java.util.function.BiFunction;
import java.util.stream.Collectors;

/**
 * Opens a provider's backend and checks its guarantees.
 *
 * @param requires all requirements, from code, the options and the environment
 */
record BackendOpener(LockProvider provider, EngineConfig config, List<Require> requires, OptionFiles files) {
    /** Opens the backend. A failure leaves nothing open. */
    OpenBackend open(BiFunction<LockBackend, Observed, OpenBackend> wiring) throws BackendException {
        LockOptions options = optionsWithAllRequirements();
        CredentialsRefresher credentials = config.credentials();
        LockOptions withLogin = credentials == null ? options : credentials.applyTo(options);
        LockBackend backend = files.during(() -> provider.open(withLogin, config.time()));
        try {
            // A provider normally reports problems with the common options together with its own. This is the fallback.
            config.options().reader(provider.options()).finish();
            Observed observed = backend.observed();
            requireMet(observed);
            OpenBackend opened = wiring.apply(backend, observed);
            files.forget();
            return opened;
        } catch (RuntimeException | Error e) {
            EngineErrors.logIfThrown("Closing the backend", backend::close);
            throw e;
        }
    }

    /** Stops refreshing the credentials, and drops what was kept for a further attempt. */
    void close() {
        CredentialsRefresher credentials = config.credentials();
        if (credentials != null) {
            credentials.close();
        }
        files.forget();
    }

    /** Throws {@link Shortfall} unless these guarantees meet the requirements. */
    void requireMet(Observed observed) {
        List<String> shortfall = config.requirements().explainShortfall(observed);
        if (!shortfall.isEmpty()) {
            throw new Shortfall(new LockConfigurationException(
                    config.options() + " does not meet the required guarantees", shortfall));
        }
    }

    /** A provider may have to do more at open to earn a guarantee, so it learns of the requirements in code too. */
    private LockOptions optionsWithAllRequirements() {
        LockOptions options = config.options();
        String name = LockOptions.REQUIRE.name();
        List<Require> inOptions = options.reader(provider.options()).get(LockOptions.REQUIRE);
        boolean invalid = inOptions.isEmpty() && options.option(name).isPresent();
        if (invalid || inOptions.size() == requires.size()) {
            return options;
        }
        String all = requires.stream().map(Require::toString).collect(Collectors.joining(","));
        return options.toBuilder().removeOption(name).option(name, all).build();
    }
}
