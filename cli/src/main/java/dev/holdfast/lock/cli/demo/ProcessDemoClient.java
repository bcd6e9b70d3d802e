package dev.holdfast.lock.cli.demo;

import dev.holdfast.lock.LeaseState;
import dev.holdfast.lock.cli.text.Redaction;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.OptionalLong;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** A demo client in a child process, which SIGSTOP can really pause. */
final class ProcessDemoClient implements DemoClient {
    /** How long a response may take in addition to the operation itself. */
    private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(30);

    private static final Duration WORKLOAD_TIMEOUT = Duration.ofMinutes(2);
    private static final String END_OF_OUTPUT = "";

    private final String name;
    private final Process process;
    private final PrintStream requests;
    private final BlockingQueue<String> responses = new LinkedBlockingQueue<>();
    private final Path errors;

    private ProcessDemoClient(String name, Process process, Path errors) {
        this.name = name;
        this.process = process;
        this.errors = errors;
        requests = new PrintStream(process.getOutputStream(), true, StandardCharsets.UTF_8);
    }

    /** Starts the process; {@link #open} waits until it is ready. */
    static ProcessDemoClient start(String name, Path directory, String classPath) {
        Path errors = directory.resolve("client-" + name + ".log");
        try {
            Process process = new ProcessBuilder(command(classPath))
                    .redirectError(errors.toFile())
                    .start();
            ProcessDemoClient child = new ProcessDemoClient(name, process, errors);
            Thread reader = new Thread(child::read, "client-" + name);
            reader.setDaemon(true);
            reader.start();
            return child;
        } catch (IOException e) {
            throw new DemoException("cannot start a client process: " + e.getMessage());
        }
    }

    /** Returns a command that uses this JVM's executable and system properties. */
    private static List<String> command(String classPath) {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
                .filter(argument -> argument.startsWith("-D"))
                .forEach(command::add);
        // A short-lived JVM starts faster without the optimizing compiler.
        command.addAll(List.of("-XX:TieredStopAtLevel=1", "-cp"));
        command.add(classPath);
        command.add(DemoClientMain.class.getName());
        return command;
    }

    private void read() {
        try (BufferedReader in =
                new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
            for (String line; (line = in.readLine()) != null; ) {
                responses.add(line);
            }
        } catch (IOException e) {
            // A read error also means that the process has exited.
        } finally {
            responses.add(END_OF_OUTPUT);
        }
    }

    /** Makes the process open its lock client. */
    void open(String uri) throws InterruptedException {
        call(RESPONSE_TIMEOUT, name, uri);
    }

    @Override
    public Grant acquire(Request request) throws InterruptedException {
        List<String> response = call(
                request.timeout().plus(RESPONSE_TIMEOUT),
                "acquire",
                request.lock(),
                request.lease(),
                request.renewed(),
                request.timeout());
        return new Grant(token(response.get(1)), Duration.parse(response.get(2)));
    }

    @Override
    public LeaseStatus leaseStatus() throws InterruptedException {
        List<String> response = call(RESPONSE_TIMEOUT, "status");
        return new LeaseStatus(LeaseState.valueOf(response.get(1)), Duration.parse(response.get(2)), response.get(3));
    }

    @Override
    public Write write(int value) throws InterruptedException {
        List<String> response = call(RESPONSE_TIMEOUT, "write", value);
        return new Write(value, token(response.get(1)), response.get(2));
    }

    @Override
    public void release() throws InterruptedException {
        call(RESPONSE_TIMEOUT, "release");
    }

    @Override
    public void run(CounterWorkload workload) throws InterruptedException {
        call(
                WORKLOAD_TIMEOUT,
                "count",
                workload.lock(),
                workload.threads(),
                workload.rounds(),
                workload.counter(),
                workload.log());
    }

    private static OptionalLong token(String text) {
        return text.isEmpty() ? OptionalLong.empty() : OptionalLong.of(Long.parseLong(text));
    }

    private List<String> call(Duration timeout, Object... fields) throws InterruptedException {
        requests.println(LineCodec.encode(fields));
        String line = responses.poll(timeout.toMillis(), TimeUnit.MILLISECONDS);
        if (line == null) {
            throw new DemoException("client " + name + " (process " + process.pid() + ") did not respond");
        }
        if (line.equals(END_OF_OUTPUT)) {
            throw new DemoException("client " + name + " exited unexpectedly" + errorOutput());
        }
        List<String> response = LineCodec.decode(line);
        if (response.get(0).equals(DemoClientMain.FAILED)) {
            throw new DemoException("client " + name + ": " + response.get(1));
        }
        return response;
    }

    private String errorOutput() {
        try {
            String text = Files.readString(errors).strip();
            return text.isEmpty() ? "" : ": " + Redaction.of(text);
        } catch (IOException e) {
            return "";
        }
    }

    @Override
    public boolean canBePaused() {
        return !System.getProperty("os.name", "").toLowerCase(Locale.ROOT).contains("windows")
                && new File("/bin/sh").canExecute();
    }

    @Override
    public String pause() {
        if (!canBePaused()) {
            return "it is idle";
        }
        signal("STOP");
        return "SIGSTOP to process " + process.pid();
    }

    @Override
    public String resume() {
        if (!canBePaused()) {
            return "continues";
        }
        signal("CONT");
        return "SIGCONT";
    }

    /** Uses the shell's built-in, because minimal systems have no kill executable. */
    private void signal(String signal) {
        try {
            Process kill = new ProcessBuilder(
                            "/bin/sh", "-c", "kill -s \"$0\" \"$1\"", signal, Long.toString(process.pid()))
                    .redirectErrorStream(true)
                    .start();
            String output = new String(kill.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            if (kill.waitFor() != 0) {
                throw new DemoException("cannot send SIG" + signal + " to client " + name + ": " + output.strip());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new DemoException("interrupted");
        }
    }

    @Override
    public void close() {
        try {
            requests.close();
            if (!process.waitFor(10, TimeUnit.SECONDS)) {
                process.destroyForcibly();
            }
        } catch (InterruptedException e) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void kill() {
        process.destroyForcibly();
    }
}
