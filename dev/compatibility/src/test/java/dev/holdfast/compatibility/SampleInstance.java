package dev.holdfast.compatibility;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;

/** A process of the Spring Boot sample, and its HTTP client. */
final class SampleInstance implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final Consumer.Run run;
    private String port = "";

    SampleInstance(Consumer sample, List<String> properties) throws Exception {
        List<String> arguments = new ArrayList<>(properties);
        arguments.add("--server.port=0");
        run = sample.start("dev.holdfast.sample.SampleApplication", arguments);
    }

    void awaitStart() throws Exception {
        port = awaitLog("(?s)Tomcat started on port (\\d+).*Started SampleApplication")
                .group(1);
    }

    Matcher awaitLog(String regex) throws Exception {
        return run.awaitLog(regex);
    }

    String output() throws IOException {
        return run.output();
    }

    /** Sells one unit, and returns the HTTP status. */
    CompletableFuture<Integer> sell() {
        HttpRequest sale = request("/items/1/sales")
                .POST(HttpRequest.BodyPublishers.noBody())
                .build();
        return http.sendAsync(sale, HttpResponse.BodyHandlers.discarding()).thenApply(HttpResponse::statusCode);
    }

    String get(String path) throws Exception {
        return http.send(request(path).build(), HttpResponse.BodyHandlers.ofString())
                .body();
    }

    private HttpRequest.Builder request(String path) {
        return HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                .timeout(TIMEOUT);
    }

    Process process() {
        return run.process();
    }

    @Override
    public void close() {
        run.close();
    }
}
