package dev.holdfast.lock.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockException;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs a lock client in a child JVM whose host names the test controls. The child resolves names only from a hosts
 * file. {@link #move} gives a server a new address, as a relay on another loopback address.
 */
public final class NamedServers implements AutoCloseable {
    private final Path hosts;
    private final Path log;
    private final Map<String, InetAddress> addresses = new HashMap<>();
    private final Map<String, Relay> relays = new HashMap<>();
    private int lastAddress = 1;
    private @Nullable Process child;

    /** Keeps its files in the directory. */
    public NamedServers(Path directory) {
        hosts = directory.resolve("hosts");
        log = directory.resolve("client.log");
    }

    /** Makes the name lead to the server through a new address, closes the old one, and returns the name's port. */
    public int move(String name, Supplier<InetSocketAddress> server) throws IOException {
        InetAddress address = InetAddress.getByName("127.0.0." + ++lastAddress);
        Relay old = relays.get(name);
        Relay relay;
        try {
            relay = new Relay(new ServerSocket(old == null ? 0 : old.listener.getLocalPort(), 50, address), server);
        } catch (BindException e) {
            return abort("needs Linux, for a second loopback address");
        }
        relays.put(name, relay);
        resolve(name, address);
        if (old != null) {
            old.close();
        }
        return relay.listener.getLocalPort();
    }

    /** Makes the name resolve to the address, or not at all if that is null. */
    public void resolve(String name, @Nullable InetAddress address) throws IOException {
        addresses.compute(name, (key, old) -> address);
        List<String> lines = new ArrayList<>(List.of("127.0.0.1 localhost"));
        addresses.forEach((host, at) -> lines.add(at.getHostAddress() + " " + host));
        Path next = Files.write(hosts.resolveSibling("hosts.next"), lines);
        Files.move(next, hosts, StandardCopyOption.ATOMIC_MOVE);
    }

    /** Starts the child, and waits until its client is open. */
    public void open(String uri) throws IOException {
        child = Jvm.java(
                        "-Djdk.net.hosts.file=" + hosts,
                        "-Dsun.net.inetaddr.ttl=0",
                        "-Dsun.net.inetaddr.negative.ttl=0")
                .main(Child.class, uri)
                .builder()
                .redirectError(log.toFile())
                .start();
        assertThat(child.inputReader().readLine()).as(Files.readString(log)).isEqualTo("open");
    }

    /** Acquires and keeps a lock. Returns {@code granted}, {@code busy} or the simple name of the exception. */
    public String acquire(String lock, Duration wait) throws IOException {
        return ask(lock + " " + wait);
    }

    /** Releases a lock of {@link #acquire}, and returns the name of the outcome. */
    public String release(String lock) throws IOException {
        return ask(lock);
    }

    private String ask(String command) throws IOException {
        Process process = Objects.requireNonNull(child);
        process.outputWriter().append(command).append('\n').flush();
        return process.inputReader().readLine();
    }

    @Override
    public void close() throws IOException {
        if (child != null) {
            child.destroyForcibly();
        }
        for (Relay relay : relays.values()) {
            relay.close();
        }
    }

    /** Forwards TCP connections. Unlike the TCK's {@code Link}, it listens on a given address. */
    private static final class Relay {
        final ServerSocket listener;
        final Queue<Socket> sockets = new ConcurrentLinkedQueue<>();

        Relay(ServerSocket listener, Supplier<InetSocketAddress> server) {
            this.listener = listener;
            var unused = Background.start(() -> {
                while (true) {
                    Socket client = listener.accept();
                    sockets.add(client);
                    var unusedForwarding = Background.start(() -> forward(client, server.get()));
                }
            });
        }

        private static long forward(Socket client, InetSocketAddress server) throws IOException {
            try (client;
                    Socket target = new Socket(server.getAddress(), server.getPort())) {
                var unused = Background.start(() -> {
                    try (target) {
                        return client.getInputStream().transferTo(target.getOutputStream());
                    }
                });
                return target.getInputStream().transferTo(client.getOutputStream());
            }
        }

        void close() throws IOException {
            listener.close();
            for (Socket socket : sockets) {
                socket.close();
            }
        }
    }

    /** Executes one command per line: a lock name and a wait to acquire, or a lock name alone to release. */
    static final class Child {
        private Child() {}

        public static void main(String[] arguments) throws IOException, InterruptedException {
            var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
            Map<String, Lease> leases = new HashMap<>();
            try (LockClient client = LockProviders.open(arguments[0])) {
                System.out.println("open");
                for (String line; (line = in.readLine()) != null; ) {
                    String[] words = line.split(" ", -1);
                    System.out.println(
                            words.length == 1
                                    ? Objects.requireNonNull(leases.remove(line))
                                            .release()
                                            .name()
                                    : acquire(
                                            client,
                                            LockRequest.of(words[0]).waitUpTo(Duration.parse(words[1])),
                                            leases));
                }
            }
        }

        private static String acquire(LockClient client, LockRequest request, Map<String, Lease> leases)
                throws InterruptedException {
            try {
                Optional<Lease> lease = client.tryAcquire(request);
                lease.ifPresent(granted -> leases.put(granted.name(), granted));
                return lease.isPresent() ? "granted" : "busy";
            } catch (LockException e) {
                return e.getClass().getSimpleName();
            }
        }
    }
}
