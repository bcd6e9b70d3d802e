package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import java.io.PrintWriter;
import java.io.StringWriter;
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
    void durationsAreSpelledAsInOptions() {
        assertThat(Program.succeeding().run("--name=d", "--wait=PT5S", "--lease=1m30s", "--grace=0.5s", "memory:"))
                .isEqualTo(new ChildJvm.Result(0, "", ""));
    }
}
