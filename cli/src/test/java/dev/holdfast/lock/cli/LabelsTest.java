package dev.holdfast.lock.cli;

import static dev.holdfast.lock.cli.ChildJvm.inThisJvm;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.Wait;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The commands set and show holder labels. */
class LabelsTest {
    private static final String URI = "memory://cli-labels";

    @TempDir
    private Path directory;

    private static JsonElement labelInJson(String name) {
        return StrictJson.parse(
                        inThisJvm("list", "--name", name, "--format=json", URI).out())
                .getAsJsonObject()
                .getAsJsonArray("locks")
                .get(0)
                .getAsJsonObject()
                .getAsJsonObject("holder")
                .get("label");
    }

    @Test
    void listReleaseAndTheBusyMessageShowTheLabel() throws Exception {
        try (LockClient client = LockProviders.open(URI);
                Lease held = client.acquire(LockRequest.of("labelled").label("web-1.reindex"))) {
            assertThat(inThisJvm("list", URI).out()).containsSubsequence(held.id(), "label:   web-1.reindex");
            assertThat(labelInJson("labelled").getAsString()).isEqualTo("web-1.reindex");
            assertThat(inThisJvm("run", "--name=labelled", "--wait=0ms", URI, "--", "true")
                            .err())
                    .contains("was held by others for the whole wait; its holder is now web-1.reindex");
            assertThat(inThisJvm("release", "--name=labelled", "--holder=" + held.id(), URI)
                            .out())
                    .containsSubsequence("label:   web-1.reindex", "released");
        }
    }

    @Test
    void aHolderWithoutALabelShowsNone() throws Exception {
        try (LockClient client = LockProviders.open(URI + "?label=");
                Lease held = client.acquire(LockRequest.of("plain"))) {
            assertThat(inThisJvm("list", "--name=plain", URI).out())
                    .contains(held.id())
                    .doesNotContain("label");
            assertThat(labelInJson("plain").isJsonNull()).isTrue();
            assertThat(inThisJvm("run", "--name=plain", "--wait=0ms", URI, "--", "true")
                            .err()
                            .strip())
                    .endsWith("for the whole wait");
        }
    }

    @ParameterizedTest
    @CsvSource({
        "--wait=1s, '', .+\\.PID",
        "--wait=1s, ?label=from-uri, from-uri",
        "--label=-flag, ?label=from-uri, -flag",
        "--label=auto, ?label=from-uri, .+\\.PID"
    })
    void runTakesItsLabelFromTheFlagOrTheUriOrTheProcess(String flag, String query, String label) throws Exception {
        Path id = directory.resolve("id");
        assertThat(Program.writingVariables(id, "HOLDFAST_LEASE")
                        .run("--name=x", flag, "memory:" + query)
                        .exit())
                .isZero();
        assertThat(Files.readString(id).strip())
                .matches("[^.]+\\.[^.]+\\."
                        + label.replace("PID", "" + ProcessHandle.current().pid()));
    }

    @Test
    void anEmptyLabelInTheUriSetsNone() throws Exception {
        Path id = directory.resolve("id");
        assertThat(Program.writingVariables(id, "HOLDFAST_LEASE")
                        .run("--name=x", "memory:?label=")
                        .exit())
                .isZero();
        assertThat(Files.readString(id)).containsOnlyOnce(".");
    }

    @Test
    void anInvalidLabelIsAUsageError() {
        ChildJvm.Result result = inThisJvm("run", "--name=x", "--label=two words", URI, "--", "true");
        assertThat(result.exit()).isEqualTo(2);
        assertThat(result.err()).contains("label", "30 characters");
    }

    @Test
    void theLossMessageShowsTheLabel() throws Exception {
        Path started = directory.resolve("started");
        CompletableFuture<ChildJvm.Result> run = Background.start(
                () -> Program.sleeping(started).run("--name=lost", "--label=job-7", "--lease=3s", URI));
        try (LockClient operator = LockProviders.open(URI)) {
            Wait.until("the program has started", () -> Files.exists(started) || run.isDone());
            // A stall of this JVM can end the lease first, with the same result.
            for (LockStatus.Holder holder : operator.inspect("lost").flatMap(LockStatus::holder).stream()
                    .toList()) {
                var unused = operator.revoke("lost", holder.id());
            }
        }
        ChildJvm.Result result = run.get(1, TimeUnit.MINUTES);
        assertThat(result.exit()).isEqualTo(RunCommand.LOST);
        assertThat(result.err()).contains("the lease of \"lost\" ", "(label job-7)");
    }
}
