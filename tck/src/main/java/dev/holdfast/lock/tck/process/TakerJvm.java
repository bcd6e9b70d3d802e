package dev.holdfast.lock.tck.process;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStreamWriter;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Deque;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * A child JVM that runs {@link LockTaker}. JVMs are reused, with a new client each time, because starting one costs two
 * CPU seconds.
 */
final class TakerJvm {
    static final String END = "(its output has ended)";

    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(10);

    /** Windows limits a command line to 32,767 characters. */
    private static final int MAX_INLINE_CLASS_PATH = 30_000;

    private static final Deque<TakerJvm> IDLE = new ConcurrentLinkedDeque<>();

    private final Process process;
    private final Writer in;
    private volatile Consumer<String> lineListener;

    private TakerJvm(Map<String, String> environment, Consumer<String> lineListener) throws IOException {
        this.lineListener = lineListener;
        ProcessBuilder builder = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-Xmx128m",
                        "-cp",
                        classPathArgument(),
                        LockTaker.class.getName())
                .redirectError(ProcessBuilder.Redirect.DISCARD);
        builder.environment().putAll(environment);
        process = builder.start();
        in = new OutputStreamWriter(process.getOutputStream(), StandardCharsets.UTF_8);
        Thread reader = new Thread(this::read, "tck-taker");
        reader.setDaemon(true);
        reader.start();
    }

    /** Returns this JVM's class path or, if that is too long, a reference to an argument file that contains it. */
    private static String classPathArgument() throws IOException {
        String classPath = System.getProperty("java.class.path");
        if (classPath.length() <= MAX_INLINE_CLASS_PATH) {
            return classPath;
        }
        Path file = Files.createTempFile("holdfast-class-path", ".args");
        file.toFile().deleteOnExit();
        String quoted = '"' + classPath.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
        return "@" + Files.write(file, quoted.getBytes(System.getProperty("native.encoding", "UTF-8")));
    }

    /** Returns an idle JVM or starts one. The listener receives each line of its output. */
    static TakerJvm take(Consumer<String> lineListener) throws IOException {
        for (TakerJvm idle; (idle = IDLE.poll()) != null; ) {
            if (idle.process.isAlive()) {
                idle.lineListener = lineListener;
                return idle;
            }
        }
        return start(Map.of(), lineListener);
    }

    /** Starts a JVM with additional environment variables. */
    static TakerJvm start(Map<String, String> environment, Consumer<String> lineListener) throws IOException {
        return new TakerJvm(environment, lineListener);
    }

    private void read() {
        try (BufferedReader reader =
                new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
            for (String line; (line = reader.readLine()) != null; ) {
                lineListener.accept(line);
            }
        } catch (IOException e) {
            // The process was killed.
        }
        lineListener.accept(END);
    }

    void send(String command) throws IOException {
        in.write(command + "\n");
        in.flush();
    }

    /** Closes the child's standard input. */
    void finish() throws IOException {
        in.close();
    }

    /** Closes the client and then makes the JVM available for reuse; kills it if closing takes too long. */
    void recycle() {
        CompletableFuture<Void> closed = new CompletableFuture<>();
        lineListener = line -> {
            if (line.equals(LockTaker.CLOSED)) {
                closed.complete(null);
            }
        };
        var unused = closed.orTimeout(CLOSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .whenComplete((ok, failure) -> {
                    if (failure == null) {
                        IDLE.push(this);
                    } else {
                        process.destroyForcibly();
                    }
                });
        try {
            send("close");
        } catch (IOException e) {
            closed.completeExceptionally(e);
        }
    }

    Process process() {
        return process;
    }
}
