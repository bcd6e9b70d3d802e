package dev.holdfast.compatibility;

import static dev.holdfast.compatibility.EntryPointsTest.Result.LOST;
import static dev.holdfast.compatibility.EntryPointsTest.Result.RETURNS;
import static dev.holdfast.compatibility.EntryPointsTest.Result.ROLLED_BACK;
import static dev.holdfast.compatibility.EntryPointsTest.Work.FINISHES;
import static dev.holdfast.compatibility.EntryPointsTest.Work.STOPS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Election;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LeaseGroup;
import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.cli.Holdfast;
import dev.holdfast.lock.micrometer.LockMetrics;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Jvm;
import dev.holdfast.lock.testing.LoggedWarnings;
import dev.holdfast.lock.testing.Wait;
import dev.holdfast.shedlock.HoldfastLockProvider;
import dev.holdfast.spring.DistributedLock;
import dev.holdfast.spring.HoldfastAutoConfiguration;
import dev.holdfast.spring.integration.HoldfastLockRegistry;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.PrintWriter;
import java.io.Writer;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.locks.Lock;
import java.util.function.Supplier;
import java.util.stream.Stream;
import net.javacrumbs.shedlock.core.DefaultLockingTaskExecutor;
import net.javacrumbs.shedlock.core.LockConfiguration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.reactivestreams.Publisher;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.reactive.AbstractReactiveTransactionManager;
import org.springframework.transaction.reactive.GenericReactiveTransaction;
import org.springframework.transaction.reactive.TransactionSynchronizationManager;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;
import picocli.CommandLine;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;

/**
 * Tests every way to run work under a lock against every abnormal ending. Add a row for each new entry point.
 *
 * <p>Two cases need more than this JVM has: {@code CoroutineCases} covers suspending functions, and {@code RunIT} the
 * signals that shut {@code holdfast run} down.
 */
@Timeout(60)
@Execution(ExecutionMode.CONCURRENT)
class EntryPointsTest {
    /** What the caller gets: a normal return, or a {@link LeaseLostException} whose {@code isRolledBack()} is false or true. */
    enum Result {
        RETURNS,
        LOST,
        ROLLED_BACK
    }

    /** What a cancellation does to running work. */
    enum Work {
        FINISHES,
        STOPS
    }

    interface Call {
        void run(EntryPointsTest test) throws Exception;
    }

    record EntryPoint(String name, Result lossAtRenewal, Result lossAtRelease, Work onCancel, Call call) {
        boolean hasOwnClient() {
            return name.equals("holdfast run");
        }

        @Override
        public String toString() {
            return name;
        }
    }

    static Stream<EntryPoint> entryPoints() {
        return Stream.of(
                new EntryPoint("run", LOST, LOST, FINISHES, t -> t.client.run(t.request, lease -> t.block())),
                new EntryPoint(
                        "run in a transaction", ROLLED_BACK, ROLLED_BACK, FINISHES, EntryPointsTest::runInTransaction),
                new EntryPoint("acquire", RETURNS, RETURNS, FINISHES, EntryPointsTest::acquire),
                new EntryPoint("acquireAll", RETURNS, RETURNS, FINISHES, EntryPointsTest::acquireAll),
                new EntryPoint("asLock", LOST, LOST, FINISHES, t -> t.lock(t.client.asLock(t.request))),
                new EntryPoint("asReadWriteLock", LOST, LOST, FINISHES, EntryPointsTest::readLock),
                new EntryPoint("callAsync", LOST, LOST, FINISHES, EntryPointsTest::callAsync),
                new EntryPoint("elect", RETURNS, RETURNS, FINISHES, EntryPointsTest::elect),
                new EntryPoint("@ blocking", LOST, LOST, FINISHES, t -> t.bean.blocking(t::block)),
                new EntryPoint("@ group", LOST, LOST, FINISHES, t -> t.bean.group(t::block)),
                new EntryPoint("@ permit", LOST, LOST, FINISHES, t -> t.bean.permit(t::block)),
                new EntryPoint("@ transaction", ROLLED_BACK, ROLLED_BACK, FINISHES, t -> t.bean.transaction(t::block)),
                new EntryPoint(
                        "@ caller's transaction", ROLLED_BACK, ROLLED_BACK, FINISHES, EntryPointsTest::inTransaction),
                new EntryPoint("@ future", LOST, LOST, FINISHES, t -> await(t.bean.future(t::begin))),
                new EntryPoint("@ completed future", LOST, LOST, FINISHES, EntryPointsTest::completedFuture),
                new EntryPoint("@ Mono", LOST, LOST, FINISHES, t -> await(t.bean.mono(t.mono))),
                new EntryPoint("@ Mono, cancel", LOST, LOST, STOPS, t -> await(t.bean.cancelling(t.mono))),
                new EntryPoint(
                        "@ Mono, transaction", ROLLED_BACK, ROLLED_BACK, STOPS, t -> await(t.bean.transaction(t.mono))),
                new EntryPoint("@ Flux", LOST, LOST, STOPS, t -> await(t.bean.flux(t.mono))),
                new EntryPoint("ShedLock", RETURNS, RETURNS, FINISHES, EntryPointsTest::shedLock),
                new EntryPoint("Spring Integration", LOST, LOST, FINISHES, EntryPointsTest::lockRegistry),
                new EntryPoint("holdfast run", LOST, LOST, STOPS, EntryPointsTest::holdfastRun));
    }

    static Stream<EntryPoint> entryPointsOfAnApplication() {
        return entryPoints().filter(entry -> !entry.hasOwnClient());
    }

    private static final Duration NEVER_RENEWED = Duration.ofHours(1);

    private final String name = "job-" + UUID.randomUUID();
    private final String uri = "memory://" + name + "?close-timeout=1m";
    private final LockClient operator = LockProviders.open(uri);
    private final LoggedWarnings warnings = new LoggedWarnings(LockClient.class);
    private final SimpleMeterRegistry meters = new SimpleMeterRegistry();
    private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    private final CompletableFuture<Boolean> work = new CompletableFuture<>();
    private final Mono<Boolean> mono = Mono.fromFuture(this::begin);
    private volatile boolean begun;

    @TempDir
    private Path directory;

    private LockClient client;
    private LockRequest request;
    private Annotated bean;
    private Thread caller;

    @ParameterizedTest
    @MethodSource("entryPoints")
    void lossFoundByARenewal(EntryPoint entry) throws Exception {
        Future<Result> result = start(entry, Duration.ofSeconds(3));
        revoke();
        Wait.until("the loss is logged", () -> loggedLosses() > 0);
        work.complete(true);
        assertThat(result.get()).isEqualTo(entry.lossAtRenewal());
        assertReleasedWithLosses(entry, 1);
    }

    @ParameterizedTest
    @MethodSource("entryPoints")
    void lossFoundByTheRelease(EntryPoint entry) throws Exception {
        Future<Result> result = start(entry, NEVER_RENEWED);
        revoke();
        work.complete(true);
        assertThat(result.get()).isEqualTo(entry.lossAtRelease());
        assertReleasedWithLosses(entry, 1);
    }

    @ParameterizedTest
    @MethodSource("entryPoints")
    void cancellation(EntryPoint entry) throws Exception {
        Future<Result> result = start(entry, NEVER_RENEWED);
        caller.interrupt();
        if (entry.onCancel() == FINISHES) {
            assertHeldUntilTheWorkEnds();
        } else {
            Wait.until("the work has stopped", work::isCancelled);
        }
        assertThat(result.get()).isEqualTo(RETURNS);
        assertReleasedWithLosses(entry, 0);
    }

    @ParameterizedTest
    @MethodSource("entryPointsOfAnApplication")
    void shutdown(EntryPoint entry) throws Exception {
        Future<Result> result = start(entry, NEVER_RENEWED);
        Thread shutdown = new Thread(context::close);
        shutdown.start();
        Wait.until("the client is closing", () -> client.toString().contains("closed"));
        Wait.until(
                "the shutdown waits or has ended",
                () -> shutdown.getState() == Thread.State.TIMED_WAITING || !shutdown.isAlive());
        assertHeldUntilTheWorkEnds();
        assertThat(result.get()).isEqualTo(RETURNS);
        shutdown.join();
        assertReleasedWithLosses(entry, 0);
    }

    @AfterEach
    void close() {
        work.complete(true);
        context.close();
        operator.close();
        warnings.close();
    }

    /** Starts an application and a call, and returns when the work runs under its lock. */
    private Future<Result> start(EntryPoint entry, Duration lease) throws Exception {
        Map<String, Object> properties = Map.of("holdfast.uri", uri, "job", name, "lease", lease.toString());
        context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", properties));
        context.register(HoldfastAutoConfiguration.class, Annotated.class);
        context.registerBean("blocking", BlockingTransactions.class);
        context.registerBean("reactive", ReactiveTransactions.class);
        context.refresh();
        context.getBean(LockMetrics.class).bindTo(meters);
        client = context.getBean(LockClient.class);
        bean = context.getBean(Annotated.class);
        request = LockRequest.of(name).lease(lease);
        FutureTask<Result> result = new FutureTask<>(() -> {
            try {
                entry.call().run(this);
                return RETURNS;
            } catch (LeaseLostException loss) {
                return loss.isRolledBack() ? ROLLED_BACK : LOST;
            }
        });
        caller = new Thread(result);
        caller.start();
        Wait.until("the work has begun", () -> begun || result.isDone());
        if (!begun) {
            throw new AssertionError("The call ended before its work: " + result.get());
        }
        return result;
    }

    private List<LockStatus> heldLocks() throws InterruptedException {
        return operator.heldLocks().orElseThrow();
    }

    private void revoke() throws InterruptedException {
        LockStatus lock = heldLocks().stream()
                .filter(each -> each.name().contains(name))
                .findFirst()
                .orElseThrow();
        assertThat(operator.revoke(lock.name(), lock.holder().orElseThrow().id()))
                .isTrue();
    }

    private long loggedLosses() {
        return warnings.messages().stream()
                .filter(line -> line.contains(name) && line.contains("lost"))
                .count();
    }

    private void assertHeldUntilTheWorkEnds() throws InterruptedException {
        Thread.sleep(100); // A wrong release would be asynchronous.
        assertThat(heldLocks()).as("held locks").isNotEmpty();
        assertThat(work.complete(true)).as("the work was still running").isTrue();
    }

    private void assertReleasedWithLosses(EntryPoint entry, int losses) throws Exception {
        Wait.until("all locks are free", () -> heldLocks().isEmpty());
        context.close(); // Delivers the pending events and log messages.
        assertThat(loggedLosses()).as("logged losses").isEqualTo(losses);
        if (!entry.hasOwnClient()) {
            assertThat(meters.get("holdfast.lock.losses").counters().stream()
                            .mapToDouble(Counter::count)
                            .sum())
                    .as("counted losses")
                    .isEqualTo(losses);
        }
    }

    private CompletableFuture<Boolean> begin() {
        begun = true;
        return work;
    }

    /** Ignores interrupts, like a JDBC call. */
    private void block() {
        begin().join();
    }

    private static void await(Publisher<?> call) throws Exception {
        await(Flux.from(call).then().toFuture());
    }

    /** Waits for an asynchronous call, and cancels it if the thread is interrupted. */
    private static void await(Future<?> call) throws Exception {
        try {
            call.get();
        } catch (InterruptedException e) {
            call.cancel(true);
        } catch (ExecutionException e) {
            throw e.getCause() instanceof LeaseLostException loss ? loss : e;
        }
    }

    private void acquire() throws InterruptedException {
        try (Lease lease = client.acquire(request)) {
            block();
        }
    }

    private void acquireAll() throws InterruptedException {
        try (LeaseGroup group = client.acquireAll(List.of(request, LockRequest.of("other")))) {
            block();
        }
    }

    private void lock(Lock lock) {
        lock.lock();
        try {
            block();
        } finally {
            lock.unlock();
        }
    }

    private void readLock() {
        lock(client.asReadWriteLock(request).readLock());
    }

    private void callAsync() throws Exception {
        await(client.callAsync(request, lease -> begin()));
    }

    private void elect() throws Exception {
        try (Election election = client.elect(request, lease -> block())) {
            await(work.copy());
        }
    }

    private void inTransaction() {
        bean.withoutLock(() -> {
            bean.blocking(() -> {});
            block();
        });
    }

    private void runInTransaction() {
        bean.withoutLock(() -> {
            try {
                client.run(request, lease -> {});
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
            block();
        });
    }

    private void completedFuture() throws Exception {
        await(bean.future(() -> CompletableFuture.completedFuture(begin().join())));
    }

    private void shedLock() {
        new DefaultLockingTaskExecutor(new HoldfastLockProvider(client, request.lease()))
                .executeWithLock(
                        (Runnable) this::block,
                        new LockConfiguration(Instant.now(), name, Duration.ofHours(1), Duration.ZERO));
    }

    private void lockRegistry() {
        lock(new HoldfastLockRegistry(client, each -> each.lease(request.lease())).obtain(name));
    }

    /** Runs the command in this JVM, which has the memory server. The program runs until its PID file is deleted. */
    private void holdfastRun() throws Exception {
        Path pid = Files.createFile(directory.resolve("pid"));
        var unused = Background.start(() -> {
            Wait.until("the program has started", () -> Files.size(pid) > 0);
            ProcessHandle program = ProcessHandle.of(
                            Long.parseLong(Files.readString(pid).strip()))
                    .orElseThrow();
            begun = true;
            Wait.until("the work or the program has ended", () -> work.isDone() || !program.isAlive());
            work.cancel(false);
            return Files.deleteIfExists(pid);
        });
        Method factory = Holdfast.class.getDeclaredMethod("commandLine", PrintWriter.class, PrintWriter.class);
        factory.setAccessible(true);
        PrintWriter output = new PrintWriter(Writer.nullWriter());
        List<String> command = new ArrayList<>(
                List.of("run", "--stacktrace", "--name", name, "--lease=" + request.lease(), uri, "--"));
        command.addAll(Jvm.java().main(Program.class, pid.toString()).builder().command());
        int code = ((CommandLine) factory.invoke(null, output, output)).execute(command.toArray(String[]::new));
        if (code == 120) {
            throw new LeaseLostException("The command reported a lost lease");
        }
    }

    static final class Program {
        private Program() {}

        public static void main(String[] args) throws Exception {
            Path pid = Files.writeString(
                    Path.of(args[0]), Long.toString(ProcessHandle.current().pid()));
            while (Files.exists(pid)) {
                Thread.sleep(50);
            }
        }
    }

    @EnableTransactionManagement
    static class Annotated {
        @DistributedLock(name = "${job}", lease = "${lease}")
        public void blocking(Runnable work) {
            work.run();
        }

        @DistributedLock(name = "${job}", lease = "${lease}")
        @DistributedLock(name = "other")
        public void group(Runnable work) {
            work.run();
        }

        @DistributedLock(name = "${job}", lease = "${lease}", permits = 2)
        public void permit(Runnable work) {
            work.run();
        }

        @Transactional("blocking")
        @DistributedLock(name = "${job}", lease = "${lease}")
        public void transaction(Runnable work) {
            work.run();
        }

        @Transactional("reactive")
        @DistributedLock(name = "${job}", lease = "${lease}")
        public Mono<Boolean> transaction(Mono<Boolean> work) {
            return work;
        }

        @Transactional("blocking")
        public void withoutLock(Runnable work) {
            work.run();
        }

        @DistributedLock(name = "${job}", lease = "${lease}")
        public CompletableFuture<Boolean> future(Supplier<CompletableFuture<Boolean>> work) {
            return work.get();
        }

        @DistributedLock(name = "${job}", lease = "${lease}")
        public Mono<Boolean> mono(Mono<Boolean> work) {
            return work;
        }

        @DistributedLock(name = "${job}", lease = "${lease}", onCancel = "cancel")
        public Mono<Boolean> cancelling(Mono<Boolean> work) {
            return work;
        }

        @DistributedLock(name = "${job}", lease = "${lease}")
        public Flux<Boolean> flux(Mono<Boolean> work) {
            return work.flux();
        }
    }

    @SuppressWarnings("serial")
    static final class BlockingTransactions extends AbstractPlatformTransactionManager {
        @Override
        protected Object doGetTransaction() {
            return this;
        }

        @Override
        protected void doBegin(Object transaction, TransactionDefinition definition) {}

        @Override
        protected void doCommit(DefaultTransactionStatus status) {}

        @Override
        protected void doRollback(DefaultTransactionStatus status) {}
    }

    @SuppressWarnings("serial")
    static final class ReactiveTransactions extends AbstractReactiveTransactionManager {
        @Override
        protected Object doGetTransaction(TransactionSynchronizationManager state) {
            return this;
        }

        @Override
        protected Mono<Void> doBegin(
                TransactionSynchronizationManager state, Object transaction, TransactionDefinition definition) {
            return Mono.empty();
        }

        @Override
        protected Mono<Void> doCommit(TransactionSynchronizationManager state, GenericReactiveTransaction status) {
            return Mono.empty();
        }

        @Override
        protected Mono<Void> doRollback(TransactionSynchronizationManager state, GenericReactiveTransaction status) {
            return Mono.empty();
        }
    }
}
