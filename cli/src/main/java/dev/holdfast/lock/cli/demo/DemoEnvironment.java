package dev.holdfast.lock.cli.demo;

import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.spi.LockProvider;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The resources of one demo run: a backend, its clients and a temporary directory for shared files. */
public final class DemoEnvironment implements AutoCloseable {
    private final String runId = Integer.toHexString(new SecureRandom().nextInt());
    private final String title;
    private final LockClient client;
    private final ClientStarter starter;
    private final Path directory;
    private final List<DemoClient> clients = new CopyOnWriteArrayList<>();
    /** Cleans up after an interrupted demo, so that no process stays running or stopped and no file remains. */
    private final Thread hook = new Thread(this::abort);

    /** Starts demo clients. */
    interface ClientStarter {
        /** Starts one client per name. Adds each to the list as soon as it exists, so that cleanup finds it. */
        void start(List<String> names, List<DemoClient> clients) throws InterruptedException;
    }

    private DemoEnvironment(String title, LockClient client, Path directory, ClientStarter starter) {
        this.title = title;
        this.client = client;
        this.starter = starter;
        this.directory = directory;
        Runtime.getRuntime().addShutdownHook(hook);
    }

    /**
     * Opens the backend. Clients run in child processes with this class path, unless the backend's locks are local to one
     * process.
     */
    public static DemoEnvironment open(String uri, String classPath) {
        LockOptions options = LockOptions.parse(uri);
        LockClient client = LockProviders.open(options);
        Path directory = newDirectory();
        if (client.guarantees().scope() == Scope.PROCESS) {
            return new DemoEnvironment(
                    options + ", clients in this process",
                    client,
                    directory,
                    inProcess(() -> LockProviders.open(options)));
        }
        return new DemoEnvironment(options + ", one process per client", client, directory, (names, clients) -> {
            // All JVMs start at the same time.
            List<ProcessDemoClient> children = new ArrayList<>();
            for (String name : names) {
                ProcessDemoClient child = ProcessDemoClient.start(name, directory, classPath);
                children.add(child);
                clients.add(child);
            }
            for (ProcessDemoClient child : children) {
                child.open(uri);
            }
        });
    }

    /** Creates an environment whose clients use the given provider in this process. */
    public static DemoEnvironment on(LockProvider provider, LockOptions options) {
        Supplier<LockClient> open = () -> LockClient.open(provider, options);
        return new DemoEnvironment(options.toString(), open.get(), newDirectory(), inProcess(open));
    }

    private static ClientStarter inProcess(Supplier<LockClient> open) {
        return (names, clients) -> names.forEach(name -> clients.add(new LocalDemoClient(name, open.get())));
    }

    private static Path newDirectory() {
        try {
            return Files.createTempDirectory("holdfast-demo");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns whether the backend's tokens rise, so that a resource can refuse late writes. */
    boolean hasFencing() {
        return client.guarantees().fencing().compareTo(Fencing.ORDERED) >= 0;
    }

    /** Returns a lock name that concurrent demos on the same server do not share. */
    String lockName(String purpose) {
        return "demo-" + purpose + "-" + runId;
    }

    String title() {
        return title;
    }

    /** Returns a client for reading the backend's guarantees. */
    LockClient client() {
        return client;
    }

    /** Creates an empty file. */
    Path newFile(String name) {
        try {
            return Files.createFile(directory.resolve(name));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Starts clients and returns when they are ready. */
    List<DemoClient> startClients(String... names) throws InterruptedException {
        int before = clients.size();
        starter.start(List.of(names), clients);
        return List.copyOf(clients.subList(before, clients.size()));
    }

    @Override
    public void close() {
        try {
            Runtime.getRuntime().removeShutdownHook(hook);
        } catch (IllegalStateException shuttingDown) {
            return;
        }
        clients.forEach(DemoClient::close);
        client.close();
        delete();
    }

    private void abort() {
        clients.forEach(DemoClient::kill);
        delete();
    }

    private void delete() {
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(file);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
