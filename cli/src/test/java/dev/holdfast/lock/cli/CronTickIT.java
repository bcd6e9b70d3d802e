package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.nodes.Servers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Cron mails any output. These ticks use etcd, whose client libraries have logs of their own. */
class CronTickIT {
    @TempDir
    private Path directory;

    @Test
    void onlyAFailedTickPrints() throws Exception {
        try (Servers etcd = Servers.etcd(1)) {
            String uri = "etcd://" + LockOptions.show(etcd.nodes().get(0).published()) + "?operation-timeout=20s";
            assertThat(tick(uri, "echo")).isEqualTo(new ChildJvm.Result(0, "ran\n", ""));
            assertThat(tick(uri, "no-such-program").err()).startsWith("holdfast: no-such-program");
            try (LockClient rival = LockProviders.open(uri)) {
                ChildJvm.Result skipped = rival.call(LockRequest.of("job"), lease -> tick(uri, "echo"));
                assertThat(skipped).isEqualTo(new ChildJvm.Result(0, "", ""));
            }
        }
    }

    private ChildJvm.Result tick(String uri, String program) throws Exception {
        List<String> command = new ArrayList<>(
                List.of("-Dsun.misc.unsafe.memory.access=allow", "-jar", System.getProperty("holdfast.jar", "")));
        command.addAll(List.of("run", "--name=job", "--wait=0s", "--busy-code=0", uri, "--", program, "ran"));
        return ChildJvm.run(directory, Map.of(), command);
    }
}
