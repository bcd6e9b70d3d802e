package dev.holdfast.lock.etcd;

import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import dev.holdfast.lock.spi.Tls;
import dev.holdfast.lock.spi.support.Mutex;
import dev.holdfast.lock.spi.support.Offload;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.ClientBuilder;
import io.grpc.netty.GrpcSslContexts;
import io.netty.handler.ssl.SslContext;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * Opens one jetcd client per member on demand. One member serves all requests until it is slow or fails, and a broken
 * client is replaced.
 *
 * <p>A single jetcd client could balance over all members. However, a hanging member would then swallow its share of
 * the requests until a gRPC ping times out, which takes at least 20 s, and gRPC waits up to two minutes before it
 * retries a member after a long outage. A new client has no such backoff.
 */
final class FailoverSelector implements MemberSelector {
    /** A firewall may silently drop a connection that has been idle for this long. */
    private static final long IDLE_TIMEOUT = Duration.ofMinutes(1).toNanos();

    private final EtcdSettings settings;
    private final TimeSource time;
    private final long callTimeoutNanos;
    private final @Nullable SslContext tls;
    private final ClusterIdentity cluster;
    private final List<String> targets;
    private final Mutex lock = new Mutex();
    private volatile Runnable onReconnect = () -> {};
    /** The connections that are still to be closed. They stay here if a background task cannot be started. */
    private final Queue<MemberConnection> retired = new ConcurrentLinkedQueue<>();

    // Guarded by the lock.
    private int current;
    private boolean closed;
    private final @Nullable MemberConnection[] connections;
    private final long[] lastUseAt;
    /** The credentials of each connection. jetcd repeats them whenever a token expires. */
    private final Credentials[] logins;
    /** The members that have had a connection. */
    private final BitSet connectedBefore = new BitSet();
    /** Whether a connection has broken since the last one was opened. */
    private boolean broken;

    FailoverSelector(EtcdSettings settings, TimeSource time) throws BackendException {
        this(settings, tls(settings.tls()), new ClusterIdentity(), time, settings.operationTimeout());
    }

    private FailoverSelector(
            EtcdSettings settings,
            @Nullable SslContext tls,
            ClusterIdentity cluster,
            TimeSource time,
            long callTimeoutNanos) {
        this.settings = settings;
        this.time = time;
        this.callTimeoutNanos = callTimeoutNanos;
        this.tls = tls;
        this.cluster = cluster;
        targets = settings.members().stream()
                .map(member -> MemberSelector.target(LockOptions.show(member)))
                .toList();
        connections = new @Nullable MemberConnection[targets.size()];
        lastUseAt = new long[targets.size()];
        logins = new Credentials[targets.size()];
        // Spread clients over the members.
        current = ThreadLocalRandom.current().nextInt(targets.size());
    }

    private static @Nullable SslContext tls(Optional<Tls> tls) throws BackendException {
        if (tls.isEmpty()) {
            return null;
        }
        try {
            return GrpcSslContexts.forClient()
                    .trustManager(tls.get().trust())
                    .keyManager(tls.get().identity())
                    .build();
        } catch (SSLException e) {
            throw new BackendException(
                    BackendException.Kind.REFUSED, "Setting up TLS for etcd failed: " + e.getMessage(), e);
        }
    }

    @Override
    public MemberConnection current() throws BackendException {
        Optional<MemberConnection> connection = lock.get(this::usable);
        if (connection.isEmpty()) {
            connection = Offload.get(time, () -> lock.get(() -> usable().or(this::reconnect)));
            closeRetiredInBackground();
        }
        return connection.orElseThrow(
                () -> new BackendException(BackendException.Kind.UNAVAILABLE, "The etcd connections are closed", null));
    }

    private Optional<MemberConnection> usable() {
        MemberConnection connection = connections[current];
        long now = time.nanoTime();
        if (connection == null
                || now - lastUseAt[current] > IDLE_TIMEOUT
                || connection.isDead()
                || isOutdated(logins[current], connection.client())) {
            return Optional.empty();
        }
        lastUseAt[current] = now;
        return Optional.of(connection);
    }

    /** A previous user may lose its permissions although its login still succeeds. */
    private boolean isOutdated(Credentials login, MemberClient client) {
        Credentials latest = settings.credentials().current();
        return !latest.user().equals(login.user())
                || (client.wasLoginRejected() && !latest.password().equals(login.password()));
    }

    /** Replaces the connection to the current member. The result is empty after {@link #close}. */
    private Optional<MemberConnection> reconnect() {
        if (closed) {
            return Optional.empty();
        }
        retire(current);
        // A slow response is no sign of a restart, and every probe covers all members. The first connection to another
        // member therefore does not hold up grants.
        if (broken || connectedBefore.get(current)) {
            onReconnect.run();
        }
        MemberConnection connection = connect(current);
        connections[current] = connection;
        lastUseAt[current] = time.nanoTime();
        broken = false;
        connectedBefore.set(current);
        return Optional.of(connection);
    }

    private MemberConnection connect(int member) {
        MemberChannel channel = new MemberChannel(targets.get(member), tls, time, callTimeoutNanos);
        try {
            Credentials login = settings.credentials().current();
            logins[member] = login;
            MemberClient client = new MemberClient(
                    LockOptions.show(settings.members().get(member)),
                    newClient(targets.get(member), channel, login),
                    cluster,
                    () -> settings.credentials().mayBeOutdated(login));
            return new MemberConnection(client, channel, time);
        } catch (RuntimeException | Error e) {
            channel.close();
            throw e;
        }
    }

    private Client newClient(String target, MemberChannel channel, Credentials login) {
        boolean logsIn = !login.user().isEmpty() && !login.password().isEmpty();
        ClientBuilder builder = Client.builder()
                .target(target)
                .executorService(new DirectExecutor())
                .waitForReady(false)
                // Retry only to replace an expired auth token; other failures go to the next member. jetcd's first
                // retry starts a thread that never ends.
                .retryMaxAttempts(logsIn ? 1 : 0)
                .retryDelay(1)
                .retryMaxDelay(2)
                // gRPC calls the first interceptor last.
                .interceptor(channel)
                .interceptor(new SingleKeepAlive())
                .interceptor(new SharedLogin())
                .interceptor(new ReconnectDetector(() -> onReconnect.run()));
        if (logsIn) {
            builder.user(EtcdNames.utf8(login.user())).password(EtcdNames.utf8(login.password()));
        }
        return builder.build();
    }

    @Override
    public void avoid(MemberConnection connection) {
        lock.run(() -> switchFrom(connection));
    }

    private void switchFrom(MemberConnection connection) {
        if (connection.equals(connections[current])) {
            current = (current + 1) % connections.length;
        }
    }

    @Override
    public void discard(MemberConnection connection) {
        lock.run(() -> {
            switchFrom(connection);
            for (int i = 0; i < connections.length; i++) {
                if (connection.equals(connections[i])) {
                    retire(i);
                    broken = true;
                }
            }
        });
        closeRetiredInBackground();
    }

    private void retire(int member) {
        MemberConnection connection = connections[member];
        if (connection != null) {
            retired.add(connection);
            connections[member] = null;
        }
    }

    private void closeRetiredInBackground() {
        if (!retired.isEmpty()) {
            time.execute(this::closeRetired);
        }
    }

    private void closeRetired() {
        for (MemberConnection connection; (connection = retired.poll()) != null; ) {
            try {
                connection.close();
            } catch (RejectedExecutionException e) {
                // The connection's I/O thread has died, so there is nothing left to stop.
            }
        }
    }

    @Override
    public ClusterIdentity cluster() {
        return cluster;
    }

    @Override
    public int size() {
        return targets.size();
    }

    @Override
    public List<String> targets() {
        return targets;
    }

    @Override
    public void onReconnect(Runnable action) {
        onReconnect = action;
    }

    @Override
    public MemberSelector withOwnConnections(long callTimeoutNanos) {
        return new FailoverSelector(settings, tls, cluster, time, callTimeoutNanos);
    }

    @Override
    public void close() {
        lock.run(() -> {
            closed = true;
            for (int i = 0; i < connections.length; i++) {
                retire(i);
            }
        });
        closeRetired();
    }

    /** Lets jetcd send each request on the caller's thread, which avoids waking another thread. */
    private static final class DirectExecutor extends AbstractExecutorService {
        @Override
        public void execute(Runnable task) {
            task.run();
        }

        @Override
        public void shutdown() {}

        @Override
        public List<Runnable> shutdownNow() {
            return List.of();
        }

        @Override
        public boolean isShutdown() {
            return false;
        }

        @Override
        public boolean isTerminated() {
            return false;
        }

        @Override
        public boolean awaitTermination(long timeout, TimeUnit unit) {
            return true;
        }
    }
}
