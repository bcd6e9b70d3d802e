package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.internal.hooks.Mark;
import dev.holdfast.lock.testing.Wait;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class ListCommandTest {
    private static final String URI = "memory://list-command";

    private static String output(String... args) {
        StringWriter out = new StringWriter();
        assertThat(Holdfast.commandLine(new PrintWriter(out), new PrintWriter(out))
                        .execute(args))
                .as("%s", out)
                .isZero();
        return out.toString();
    }

    private static JsonArray locks(String... args) {
        return StrictJson.parse(output(args)).getAsJsonObject().getAsJsonArray("locks");
    }

    @Test
    void withoutANameAllHeldLocksAreListed() throws Exception {
        assertThat(output("list", URI)).isEqualToIgnoringNewLines("no lock is held in namespace holdfast");
        assertThat(output("list", "--name=a", URI + "?namespace=shop")).contains("nobody", "in namespace shop");
        String hostile = "a\"\\\n\u001b\u00e9";
        try (LockClient client = LockProviders.open(URI);
                Lease b = client.acquire(LockRequest.of("b"));
                Lease a = client.acquire(LockRequest.of(hostile))) {
            assertThat(output("list", URI))
                    .containsSubsequence(a.id(), "lock:    b", b.id())
                    .doesNotContain("\u001b");
            JsonArray all = locks("list", "--format", "json", URI);
            assertThat(all).hasSize(2);
            JsonObject first = all.get(0).getAsJsonObject();
            assertThat(first.get("name").getAsString()).isEqualTo(hostile);
            assertThat(first.getAsJsonObject("holder").get("token").getAsLong()).isEqualTo(a.token());
            JsonObject free =
                    locks("list", "--name=free", "--format=json", URI).get(0).getAsJsonObject();
            assertThat(free.get("holder").isJsonNull()).isTrue();
        }
    }

    @Test
    void aHolderShowsWhenItAskedAfterTheReleasedFields() throws Exception {
        String uri = URI + "-asked";
        try (LockClient client = LockProviders.open(uri + "?label=web.1");
                Lease held = client.acquire(LockRequest.of("a"))) {
            Instant asked = askedAt(client, "a");
            assertThat(output("list", uri).lines())
                    .containsSequence("label:   web.1", "asked:   " + asked, "waiters: none");
            assertThat(output("list", "--format=json", uri).strip().replaceFirst("Millis\": \\d+", "Millis\": 1"))
                    .isEqualTo("""
                            {"locks": [{"name": "a", "holder": {"id": "%s", "label": "web.1", "token": %d, "remainingMillis": 1, \
                            "shared": false, "askedAt": "%s"}, "waiters": [], "readers": []}], "lastRuns": []}""".formatted(held.id(), held.token(), asked));
        }
    }

    @Test
    void theNewestMarkOfEachJobIsItsLastRun() throws Exception {
        String uri = URI + "-marks";
        String newest = "poll#tick-3f9a0c41d2e7-5";
        assertThat(Mark.name("poll", "3f9a0c41d2e7ffff", 5)).isEqualTo(newest);
        try (LockClient client = LockProviders.open(uri + "?label=old");
                Lease first = client.acquire(LockRequest.of("poll#tick-3f9a0c41d2e7-126"));
                Lease second = client.acquire(LockRequest.of("poll#tick-3f9a0c41d2e7-9"));
                Lease otherJob = client.acquire(LockRequest.of("poll#tick-000000000000-1"));
                Lease otherLock = client.acquire(LockRequest.of("poll2#tick-3f9a0c41d2e7-1"))) {
            Instant earlier = askedAt(client, second.name());
            Wait.until("the clock has advanced", () -> Instant.now().isAfter(earlier.plusMillis(1)));
            try (Lease last = client.acquire(LockRequest.of(newest).label("web.2"))) {
                Instant asked = askedAt(client, newest);
                String line = "last run: poll by web.2 at " + asked + ", mark " + newest;
                assertThat(output("list", uri).lines())
                        .hasSize(4)
                        .contains("no lock is held in namespace holdfast", line);
                assertThat(output("list", uri))
                        .contains(otherJob.name(), otherLock.name())
                        .doesNotContain(first.name(), second.name());
                assertThat(output("list", "--name", newest, uri)).contains("holder:  " + last.id());
                assertThat(locks("list", "--format=json", uri)).isEmpty();
                assertThat(output("list", "--format=json", uri))
                        .contains("{\"lock\": \"poll\", \"label\": \"web.2\", \"askedAt\": \"" + asked
                                + "\", \"mark\": \"" + newest + "\"}");
            }
        }
    }

    @Test
    void aMarkWhoseCallStillWaitsForTheLockIsNoRun() throws Exception {
        String uri = URI + "-waiting";
        try (LockClient client = LockProviders.open(uri);
                Lease running = client.acquire(LockRequest.of("job#tick-3f9a0c41d2e7-1"));
                Lease held = client.acquire(LockRequest.of("job"))) {
            Instant earlier = askedAt(client, held.name());
            Wait.until("the clock has advanced", () -> Instant.now().isAfter(earlier.plusMillis(1)));
            try (Lease waiting = client.acquire(LockRequest.of("job#tick-3f9a0c41d2e7-2"))) {
                assertThat(output("list", uri)).contains(running.name()).doesNotContain(waiting.name());
            }
        }
    }

    private static Instant askedAt(LockClient client, String name) throws InterruptedException {
        return client.inspect(name)
                .orElseThrow()
                .holder()
                .orElseThrow()
                .askedAt()
                .orElseThrow();
    }

    @Test
    void durationsAreSpelledAsInOptions() {
        assertThat(Program.succeeding().run("--name=d", "--wait=PT5S", "--lease=1m30s", "--grace=0.5s", "memory:"))
                .isEqualTo(new ChildJvm.Result(0, "", ""));
    }
}
