package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.spi.TimeSource;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.client.StaticHostProvider;
import org.apache.zookeeper.client.ZKClientConfig;

/**
 * Asks servers for their status, or which ensemble they belong to, each on a brief connection of its own. This class is
 * thread-safe.
 */
final class ServerSurvey {
    private static final int SESSION_TIMEOUT_MILLIS = 4000;
    private static final int MAX_STATUS_BYTES = 4096;
    private static final Pattern VERSION = Pattern.compile("Zookeeper version: (\\d+\\.\\d+\\.\\d+)");

    /** ZooKeeper's client takes 100 ms to close a connection. */
    private static final long CLOSE_TIME = Duration.ofMillis(200).toNanos();

    /** Never succeeds, but the ephemeral znode makes a server turn a local session into one that its peers know. */
    private static final List<Op> MAKE_SESSION_GLOBAL = List.of(
            Op.check("/", Integer.MAX_VALUE),
            Op.create("/holdfast-survey", new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL));

    /** The response at one IP address of a host. */
    record Answer(InetSocketAddress host, InetAddress address, EnsembleMembers members, long sessionId) {}

    private record Question(
            InetAddress address, DisconnectableZooKeeper handle, CompletableFuture<Response<byte[]>> config) {}

    private final ZooKeeperSettings settings;
    private final TimeSource time;

    ServerSurvey(ZooKeeperSettings settings, TimeSource time) {
        this.settings = settings;
        this.time = time;
    }

    /** Asks every IP address of every host in parallel, and returns the answers that arrive before the deadline. */
    List<Answer> ask(Collection<InetSocketAddress> hosts, ZKClientConfig config, long deadline)
            throws InterruptedException {
        Queue<Answer> answers = new ConcurrentLinkedQueue<>();
        inParallel(hosts, deadline, host -> askHost(host, config, deadline, answers));
        return List.copyOf(answers);
    }

    private void inParallel(Collection<InetSocketAddress> hosts, long deadline, Consumer<InetSocketAddress> task)
            throws InterruptedException {
        List<CompletableFuture<Void>> tasks = new ArrayList<>();
        for (InetSocketAddress host : Set.copyOf(hosts)) {
            tasks.add(CompletableFuture.runAsync(() -> task.accept(host), time::execute));
        }
        time.await(CompletableFuture.allOf(tasks.toArray(CompletableFuture<?>[]::new)), deadline + CLOSE_TIME);
    }

    private void askHost(InetSocketAddress host, ZKClientConfig config, long deadline, Queue<Answer> answers) {
        List<Question> questions = new ArrayList<>();
        try {
            for (InetAddress address : InetAddress.getAllByName(host.getHostString())) {
                DisconnectableZooKeeper handle = connect(host, address, config);
                questions.add(new Question(address, handle, Session.config(handle)));
            }
            for (Question question : questions) {
                EnsembleMembers members = time.await(question.config(), deadline)
                        ? EnsembleMembers.of(question.config().join())
                        : null;
                if (members != null) {
                    answers.add(new Answer(
                            host, question.address(), members, question.handle().getSessionId()));
                    question.handle().endSessionOnClose();
                    question.handle().close();
                }
            }
        } catch (IOException e) {
            // A host that cannot be resolved or reached gives no answer.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            questions.forEach(question -> question.handle().disconnect());
        }
    }

    /**
     * Starts a session at one server and resumes it at another, which works only within one ensemble. The session is
     * left to expire.
     *
     * @return OK for one ensemble, SESSIONEXPIRED for two, and any other code if a server did not respond
     */
    Code moveSession(Answer from, Answer to, ZKClientConfig config, long deadline) throws InterruptedException {
        try {
            DisconnectableZooKeeper first = connect(from.host(), from.address(), config);
            try {
                CompletableFuture<Integer> started = new CompletableFuture<>();
                first.multi(MAKE_SESSION_GLOBAL, (rc, path, context, results) -> started.complete(rc), null);
                if (!time.await(started, deadline) || !first.getState().isConnected()) {
                    return Code.CONNECTIONLOSS;
                }
            } finally {
                first.disconnect();
            }
            DisconnectableZooKeeper second = logIn(
                    new DisconnectableZooKeeper(LockOptions.show(to.host()), first, only(to.host(), to.address())));
            try {
                CompletableFuture<Response<byte[]>> response = Session.config(second);
                return time.await(response, deadline) ? response.join().code() : Code.OPERATIONTIMEOUT;
            } finally {
                second.disconnect();
            }
        } catch (IOException e) {
            return Code.CONNECTIONLOSS;
        }
    }

    /** Returns whether a server is running without a quorum. It then gives no answer, because it starts no session. */
    boolean anyLacksQuorum(Collection<InetSocketAddress> hosts, long deadline) throws InterruptedException {
        AtomicBoolean found = new AtomicBoolean();
        inParallel(hosts, deadline, host -> {
            if (statuses(host, () -> deadline)
                    .anyMatch(status ->
                            status.contains("not currently serving requests") || status.contains("Mode: read-only"))) {
                found.set(true);
            }
        });
        return found.get();
    }

    /** Returns the version of each voter at the IP addresses of a host. A server without a quorum reports none. */
    List<String> versions(InetSocketAddress host) {
        return statuses(host, () -> time.nanoTime() + settings.operationTimeout())
                .filter(status -> !status.contains("Mode: observer"))
                .flatMap(status -> VERSION.matcher(status).results())
                .map(version -> version.group(1))
                .toList();
    }

    private Stream<String> statuses(InetSocketAddress host, LongSupplier deadline) {
        try {
            return Stream.of(InetAddress.getAllByName(host.getHostString()))
                    .map(address -> status(host, address, deadline.getAsLong()));
        } catch (UnknownHostException leadsToNoServer) {
            return Stream.empty();
        }
    }

    /** Returns the response to {@code srvr}, the one command that servers allow by default, or an empty string. */
    private String status(InetSocketAddress host, InetAddress address, long deadline) {
        int timeout = (int) Math.max(1, TimeUnit.NANOSECONDS.toMillis(deadline - time.nanoTime()));
        try (Socket plain = new Socket()) {
            plain.connect(new InetSocketAddress(address, host.getPort()), timeout);
            plain.setSoTimeout(timeout);
            Socket socket = settings.tls().isEmpty()
                    ? plain
                    : settings.tls()
                            .get()
                            .context()
                            .getSocketFactory()
                            .createSocket(plain, host.getHostString(), host.getPort(), false);
            socket.getOutputStream().write("srvr".getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readNBytes(MAX_STATUS_BYTES), StandardCharsets.UTF_8);
        } catch (IOException e) {
            return "";
        }
    }

    private DisconnectableZooKeeper connect(InetSocketAddress host, InetAddress address, ZKClientConfig config)
            throws IOException {
        return logIn(new DisconnectableZooKeeper(
                LockOptions.show(host), SESSION_TIMEOUT_MILLIS, event -> {}, only(host, address), config));
    }

    /** The resolved address keeps its host name, which TLS verifies. */
    private static StaticHostProvider only(InetSocketAddress host, InetAddress address) {
        return new StaticHostProvider(List.of(host), name -> new InetAddress[] {address});
    }

    private DisconnectableZooKeeper logIn(DisconnectableZooKeeper handle) {
        settings.digest().ifPresent(login -> handle.addAuthInfo("digest", login.getBytes(StandardCharsets.UTF_8)));
        return handle;
    }
}
