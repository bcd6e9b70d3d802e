package dev.holdfast.lock.redis;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.HoldState;
import dev.holdfast.lock.spi.Inspection;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.ReleaseSignals;
import dev.holdfast.lock.spi.TokenCounter;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.testcontainers.DockerClientFactory;
import org.testcontainers.utility.DockerImageName;
import org.testcontainers.utility.ImageNameSubstitutor;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Protocol.Command;

/** Tests users with restricted permissions. */
class RedisAclIT {
    private static final String[] DURABLE = {"--appendonly", "yes", "--appendfsync", "always"};

    private static LockBackend open(LockOptions options) throws BackendException {
        RedisLockProvider provider = new RedisLockProvider();
        return provider.open(provider.normalize(options), Wait.TIME);
    }

    @Test
    void deniedProbesLowerTheGuaranteesUnlessAssumed() throws Exception {
        try (TestServer server = TestServer.with(DURABLE)) {
            try (Jedis admin = server.admin()) {
                admin.aclSetUser("noconfig", "on", ">hush", "~holdfast:*", "&holdfast:*", "+@all", "-config");
                admin.aclSetUser("noinfo", "on", ">hush", "~holdfast:*", "&holdfast:*", "+@all", "-@admin", "-info");
            }
            String withoutConfig = "redis://noconfig:hush@127.0.0.1:" + server.port();
            Observed o = observed(withoutConfig);
            assertThat(o.effective().fencing()).isEqualTo(Fencing.ORDERED);
            assertThat(o.reasons()).anyMatch(r -> r.contains("CONFIG GET is refused") && r.contains("NOPERM"));
            Observed assumed = observed(withoutConfig + "?assume=appendfsync-always");
            assertThat(assumed.effective().safety()).isEqualTo(Safety.CORRECTNESS);
            assertThat(assumed.reasons()).anyMatch(r -> r.startsWith("assumed: appendonly yes"));

            String withoutInfo = "redis://noinfo:hush@127.0.0.1:" + server.port();
            assertThat(observed(withoutInfo).effective().safety()).isEqualTo(Safety.EFFICIENCY);
            assertThat(observed(withoutInfo).effective().impossible()).doesNotContain(Fault.FAILOVER);
            assertThat(observed(withoutInfo + "?assume=appendfsync-always,noeviction,no-failover")
                            .effective()
                            .safety())
                    .isEqualTo(Safety.CORRECTNESS);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"redis:8.0", "redis:6.2"})
    void theDocumentedAclIsSufficient(String image) throws Exception {
        assumeFalse(
                image.equals("redis:6.2")
                        && DockerClientFactory.lazyClient()
                                .listImagesCmd()
                                .withReferenceFilter(ImageNameSubstitutor.instance()
                                        .apply(DockerImageName.parse(image))
                                        .asCanonicalNameString())
                                .exec()
                                .isEmpty(),
                "the optional image " + image + " is missing");
        String rule = Files.readAllLines(Path.of("../docs/backends/redis.md")).stream()
                .filter(line -> line.startsWith("ACL SETUSER locks "))
                .findFirst()
                .orElseThrow();
        try (TestServer server = TestServer.ofImage(image, DURABLE);
                Jedis admin = server.admin()) {
            String[] words = rule.split(" ", -1);
            admin.aclSetUser(words[2], Arrays.copyOfRange(words, 3, words.length));
            admin.aclLogReset();
            LockBackend backend = open(LockOptions.parse("redis://locks:password@127.0.0.1:" + server.port() + "/1"));
            assertThat(backend.observed().effective().safety()).isEqualTo(Safety.CORRECTNESS);
            CompletableFuture<Void> signal = new CompletableFuture<>();
            ReleaseSignals.Subscription subscription =
                    ((ReleaseSignals) backend).subscribe("x", () -> signal.complete(null), Wait.inMillis(2000));
            Hold hold = ((AcquireResult.Granted) backend.acquire(TestAttempt.of("x"), Wait.inMillis(2000))).hold();
            // A refused client joins the queue and is notified of the release.
            assertThat(backend.acquire(TestAttempt.of("x"), Wait.inMillis(2000)))
                    .isInstanceOf(AcquireResult.Busy.class);
            assertThat(hold.renew(Duration.ofMinutes(1), Wait.inMillis(2000))).isInstanceOf(HoldState.Held.class);
            assertThat(hold.check(Wait.inMillis(2000))).isInstanceOf(HoldState.Held.class);
            assertThat(((Inspection) backend).heldLocks(Wait.inMillis(2000)).orElseThrow())
                    .hasSize(1);
            assertThat(hold.expireAfter(Duration.ofSeconds(30), Wait.inMillis(2000)))
                    .isTrue();
            assertThat(hold.release(Wait.inMillis(2000))).isEqualTo(ReleaseOutcome.RELEASED);
            Wait.until("the waiter is notified", signal::isDone);
            Hold reader = ((AcquireResult.Granted) backend.acquire(new TestReader(), Wait.inMillis(2000))).hold();
            assertThat(backend.acquire(new TestReader(), Wait.inMillis(2000)))
                    .isInstanceOf(AcquireResult.Granted.class);
            assertThat(reader.renew(Duration.ofHours(1), Wait.inMillis(2000))).isInstanceOf(HoldState.Held.class);
            assertThat(reader.release(Wait.inMillis(2000))).isEqualTo(ReleaseOutcome.RELEASED);
            assertThat(((Inspection) backend).sharedHolders("x", Wait.inMillis(2000)))
                    .hasSize(1);
            admin.configResetStat();
            Wait.until("the subscriber has sent its keep-alive", () -> server.calls("ping") > 0);
            subscription.close();
            Wait.until("the subscription has ended", () -> server.channels() == 0);
            ((TokenCounter) backend).raiseTokensAbove(5, Wait.inMillis(2000));
            backend.close();
            assertThat((List<?>) admin.sendCommand(Command.ACL, "LOG")).isEmpty();
        }
    }

    @Test
    void aUserWithoutSubscribeIsRefusedAndPolls() throws Exception {
        try (TestServer server = TestServer.with();
                Jedis admin = server.admin()) {
            admin.aclSetUser("nosubscribe", "on", ">hush", "~*", "&*", "+@all", "-subscribe");
            LockBackend backend = open(LockOptions.parse("redis://nosubscribe:hush@127.0.0.1:" + server.port()));
            BackendException e = catchThrowableOfType(
                    BackendException.class,
                    () -> ((ReleaseSignals) backend).subscribe("x", () -> {}, Wait.inMillis(2000)));
            assertThat(e.kind()).isEqualTo(BackendException.Kind.REFUSED);
            assertThat(e).hasMessageContaining("NOPERM");
            backend.acquire(TestAttempt.of("x"), Wait.inMillis(2000));
            AcquireResult.Busy busy = (AcquireResult.Busy) backend.acquire(TestAttempt.of("x"), Wait.inMillis(2000));
            assertThat(busy.retryAfter()).isLessThanOrEqualTo(Duration.ofMillis(100));
            backend.close();
        }
    }

    /** A denied channel does not make the waiters for other locks poll. */
    @Test
    void aRefusedSubscriptionAffectsNoOtherLock() throws Exception {
        try (TestServer server = TestServer.with();
                Jedis admin = server.admin()) {
            admin.aclSetUser("half", "on", ">hush", "~*", "&holdfast:lock:x:*", "&holdfast:probe:*", "+@all");
            LockBackend backend = open(LockOptions.parse("redis://half:hush@127.0.0.1:" + server.port()));
            ReleaseSignals signals = (ReleaseSignals) backend;
            signals.subscribe("x", () -> {}, Wait.inMillis(2000));
            assertThatThrownBy(() -> signals.subscribe("y", () -> {}, Wait.inMillis(2000)))
                    .isInstanceOf(BackendException.class)
                    .hasMessageContaining("NOPERM");
            for (String name : List.of("x", "y")) {
                backend.acquire(TestAttempt.of(name), Wait.inMillis(2000));
                AcquireResult.Busy busy =
                        (AcquireResult.Busy) backend.acquire(TestAttempt.of(name), Wait.inMillis(2000));
                assertThat(busy.retryAfter()).isEqualTo(Duration.ofMillis(name.equals("x") ? 1000 : 100));
            }
            backend.close();
        }
    }

    private static Observed observed(String uri) throws BackendException {
        LockBackend backend = open(LockOptions.parse(uri));
        try {
            return backend.observed();
        } finally {
            backend.close();
        }
    }

    @Test
    void authenticationErrorsNameTheCauseAndNoSecret() throws Exception {
        try (TestServer server = TestServer.with("--requirepass", "hush")) {
            String at = "127.0.0.1:" + server.port();
            refused("redis://" + at, "NOAUTH");
            refused("redis://:wrong-hush@" + at, "WRONGPASS");
            refused("redis://nobody:wrong-hush@" + at, "WRONGPASS");
            observed("redis://:hush@" + at);
            observed("redis://" + at + "?password=hush");
            refused("redis://" + at + "?user=nobody&password=hush", "WRONGPASS");
            refused("redis://:hush@" + at + "/99", "out of range");
            try (Jedis admin = server.admin()) {
                admin.auth("hush");
                admin.aclSetUser("reader", "on", ">wrong-hush", "~*", "&*", "+@read");
                admin.aclSetUser("nopublish", "on", ">wrong-hush", "~*", "+@all");
                admin.aclSetUser("elsewhere", "on", ">wrong-hush", "~other:*", "&*", "+@all");
            }
            refused("redis://reader:wrong-hush@" + at, "NOPERM");
            refused("redis://nopublish:wrong-hush@" + at, "NOPERM");
            refused("redis://elsewhere:wrong-hush@" + at, "NOPERM");
        }
    }

    private static void refused(String uri, String why) {
        BackendException e = catchThrowableOfType(BackendException.class, () -> open(LockOptions.parse(uri)));
        assertThat(e).as(uri).isNotNull();
        assertThat(e.kind()).as("%s", e.getMessage()).isEqualTo(BackendException.Kind.REFUSED);
        assertThat(e).hasMessageContaining(why);
        StringWriter all = new StringWriter();
        e.printStackTrace(new PrintWriter(all));
        assertThat(all.toString()).doesNotContain("hush");
    }
}
