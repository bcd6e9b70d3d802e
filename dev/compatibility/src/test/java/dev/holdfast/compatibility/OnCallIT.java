package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Answers an operator's questions about three instances of {@link OnCallMain}, which set no option of Holdfast. */
@Tag("full")
@Timeout(300)
class OnCallIT {
    @Test
    void theListTheEndpointAndTheLogTellWhoRanWhatAndWhen() throws Exception {
        try (Servers servers = Servers.start("redis");
                Consumer.Run first = start("boot-3.2", servers);
                Consumer.Run second = start("boot-4", servers);
                Consumer.Run third = start("boot-4", servers)) {
            List<Consumer.Run> all = List.of(first, second, third);
            for (Consumer.Run each : all) {
                each.awaitLog("Started OnCallMain");
            }
            Wait.until("a tick is blocked", () -> output(all).contains("Could not start"));
            String list = ListTickIT.list(servers.uri());

            // Who holds the lock, and since when?
            Matcher holder = find("lock: +stuck\\Rholder: .*\\Rlabel: +(\\S+)\\Rasked: +(\\S+)", list);
            Instant asked = Instant.parse(holder.group(2));
            Instant began = Instant.parse(labelled(holder.group(1), all)
                    .awaitLog("ran stuck at (\\S+)")
                    .group(1));
            assertThat(asked).isBetween(began.minus(Duration.ofMinutes(1)), began);
            assertThat(output(all)).containsOnlyOnce("ran stuck");
            for (Consumer.Run each : all) {
                assertThat(get(each, "/actuator/locks/stuck"))
                        .contains("\"label\":\"" + holder.group(1) + "\"", "\"askedAt\":\"" + asked + "\"");
            }

            // Who ran the last tick?
            Consumer.Run runner =
                    labelled(find("last run: healthy by (\\S+) at ", list).group(1), all);
            runner.awaitLog("(?s)Running the tick \\S+ of \\S+OnCallMain.healthy.*ran healthy");
            labelled(
                            find("\"lock\":\"healthy\",\"label\":\"(.+?)\"", get(first, "/actuator/locks"))
                                    .group(1),
                            all)
                    .awaitLog("ran healthy");

            // Which tick was missed?
            Matcher missed = find(
                    "WARN.*Could not start (the tick \\S+ of \\S+OnCallMain.stuck).* is held by "
                            + Pattern.quote(holder.group(1) + ", which asked for it at " + asked),
                    output(all));
            assertThat(output(all)).doesNotContain("Running " + missed.group(1));
        }
    }

    private static Consumer.Run start(String platform, Servers servers) throws Exception {
        return Consumer.of(platform, "on-call")
                .start(
                        OnCallMain.class,
                        List.of(
                                "--holdfast.uri=" + servers.uri(),
                                "--server.port=0",
                                "--management.endpoints.web.exposure.include=locks"));
    }

    private static Consumer.Run labelled(String label, List<Consumer.Run> instances) {
        return instances.stream()
                .filter(each -> label.endsWith("." + each.process().pid()))
                .findFirst()
                .orElseThrow();
    }

    private static String output(List<Consumer.Run> instances) throws IOException {
        StringBuilder output = new StringBuilder();
        for (Consumer.Run each : instances) {
            output.append(each.output());
        }
        return output.toString();
    }

    private static String get(Consumer.Run instance, String path) throws Exception {
        String port = instance.awaitLog("Tomcat started on port (\\d+)").group(1);
        HttpRequest request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                .build();
        return HttpClient.newHttpClient()
                .send(request, HttpResponse.BodyHandlers.ofString())
                .body();
    }

    private static Matcher find(String regex, String text) {
        Matcher match = Pattern.compile(regex).matcher(text);
        assertThat(match.find()).as("%s in%n%s", regex, text).isTrue();
        return match;
    }
}
