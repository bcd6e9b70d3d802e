package dev.holdfast.lock.mysql.internal.named;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.mysql.Clients;
import dev.holdfast.lock.mysql.Intercepted;
import dev.holdfast.lock.mysql.Intercepted.AroundQuery;
import dev.holdfast.lock.mysql.TestServer;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests a probe that overlaps the start or the end of a read-only period. No renewal or periodic probe runs. */
class MySqlSlowProbeIT {
    private static final Duration LEASE = Duration.ofMinutes(10);

    private final TestServer server = TestServer.shared();
    private final AtomicReference<AroundQuery> nextProbe = new AtomicReference<>(Callable::call);
    private MySqlContext context;
    private MySqlHold hold;

    @BeforeEach
    void connect() throws Exception {
        LockOptions options =
                Clients.namedLocks().option("operation-timeout", "20s").build();
        AroundQuery once = query -> nextProbe.getAndSet(Callable::call).run(query);
        context = MySqlContext.create(
                Intercepted.around(server.dataSource(), "SHOW GLOBAL VARIABLES", once),
                MySqlSettings.readForDataSource(options),
                new ManualTimers());
        context.monitor().connect(Wait.in(LEASE));
    }

    @AfterEach
    void close() throws Exception {
        server.run("SET GLOBAL read_only=OFF");
        context.close();
    }

    @Test
    void lockGrantedAfterTheReadOnlyPeriodIsKept() throws Exception {
        probeReadOnlyServer(query -> {
            Object variables = whileReadOnly(query);
            acquire("after-read-only");
            return variables;
        });

        assertThat(hold.check(Wait.in(LEASE))).isInstanceOf(HoldState.Held.class);
    }

    @Test
    void lockGrantedAfterTheReadOnlyPeriodIsKeptInAReusedSession() throws Exception {
        acquire("released");
        MySqlHold released = hold;

        probeReadOnlyServer(query -> {
            assertThat(released.release(Wait.in(LEASE))).isEqualTo(ReleaseOutcome.RELEASED);
            Object variables = whileReadOnly(query);
            acquire("in-reused-session");
            return variables;
        });

        assertThat(hold.session()).isSameAs(released.session());
        assertThat(hold.check(Wait.in(LEASE))).isInstanceOf(HoldState.Held.class);
    }

    @Test
    void lockGrantedBeforeTheProbeEndsAlthoughTheServerIsWritableAgain() throws Exception {
        acquire("before-probe");

        probeReadOnlyServer(this::whileReadOnly);

        assertThat(hold.session().failure()).hasMessageContaining("read-only");
    }

    @Test
    void lockGrantedDuringTheProbeEndsIfTheServerStaysReadOnly() throws Exception {
        probeReadOnlyServer(query -> {
            acquire("before-read-only");
            server.run("SET GLOBAL super_read_only=ON");
            return query.call();
        });

        assertThat(hold.session().failure()).hasMessageContaining("read-only");
    }

    private Object whileReadOnly(Callable<?> query) throws Exception {
        server.run("SET GLOBAL super_read_only=ON");
        Object result = query.call();
        server.run("SET GLOBAL read_only=OFF");
        return result;
    }

    private void probeReadOnlyServer(AroundQuery steps) throws Exception {
        List<String> problems = context.runner().runInAnySession("a probe", LEASE, Wait.in(LEASE), session -> {
            nextProbe.set(steps);
            return context.monitor().probe(session);
        });
        assertThat(problems).singleElement().asString().contains("read-only");
    }

    private void acquire(String name) throws Exception {
        MySqlGranter granter = new MySqlGranter(context, null, new MySqlRenewer(context));
        MySqlGranter.Claim claim = new MySqlGranter.Claim(TestAttempt.of(name, LEASE), TestServer.lock(name));
        hold = context.runner()
                .runInAnySession("an acquire", LEASE, Wait.in(LEASE), session -> granter.run(session, List.of(claim)))
                .get(0)
                .orElseThrow();
    }
}
