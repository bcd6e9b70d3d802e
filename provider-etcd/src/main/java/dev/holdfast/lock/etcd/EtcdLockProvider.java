package dev.holdfast.lock.etcd;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockProvider;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.support.Backends;
import io.etcd.jetcd.Client;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Provides locks on an etcd cluster: {@code etcd://[user:password@]host[:port][,host…][/prefix][?option=value]}.
 *
 * <p>{@code docs/backends/etcd.md} describes the guarantees, the options and the failure modes.
 */
public final class EtcdLockProvider implements LockProvider {
    private final @Nullable Client client;

    /** Creates a provider that opens its own connections to the hosts in the options. */
    public EtcdLockProvider() {
        this(null);
    }

    private EtcdLockProvider(@Nullable Client client) {
        this.client = client;
    }

    /**
     * Returns a provider that uses the application's jetcd client and never closes it. The options must then have no
     * hosts, credentials or path, and keys are stored in the jetcd client's namespace.
     *
     * <p>The jetcd client decides how quickly a hanging member is replaced, so give it all endpoints and set its
     * keep-alive times. Build it with {@code waitForReady(false)}, or it buffers the requests of an outage until the
     * cluster is back.
     */
    public static EtcdLockProvider on(Client client) {
        return new EtcdLockProvider(Objects.requireNonNull(client, "client"));
    }

    @Override
    public int spiLevel() {
        return SPI_LEVEL;
    }

    @Override
    public String scheme() {
        return "etcd";
    }

    @Override
    public LockOptions normalize(LockOptions options) {
        return options.withLoginFromOptions();
    }

    @Override
    public LockGuarantees declared() {
        return EtcdGuarantees.DECLARED;
    }

    @Override
    public List<Option<?>> options() {
        return client == null ? EtcdSettings.OPTIONS : EtcdSettings.SHARED_CLIENT_OPTIONS;
    }

    @Override
    public LockBackend open(LockOptions options, TimeSource time) throws BackendException {
        EtcdSettings settings = client == null ? EtcdSettings.read(options) : EtcdSettings.readForSharedClient(options);
        try {
            // A jetcd client loads gRPC at its first request, so an application's client may be cold too.
            return Backends.openWithRetries(options, time, () -> {
                MemberSelector members =
                        client == null ? new FailoverSelector(settings, time) : new SharedClientSelector(client, time);
                return EtcdBackend.open(members, settings, time);
            });
        } catch (BackendException | RuntimeException | LinkageError e) {
            LinkageError error = EtcdErrors.linkageError(e);
            if (error == null) {
                throw e;
            }
            var conflict = new LockConfigurationException(
                    "The etcd provider cannot run",
                    List.of("the application has " + EtcdErrors.versionConflict(error)));
            conflict.addSuppressed(error);
            throw conflict;
        }
    }

    @Override
    public String toString() {
        return "EtcdLockProvider[" + (client == null ? "own connections" : "shared jetcd client") + "]";
    }
}
