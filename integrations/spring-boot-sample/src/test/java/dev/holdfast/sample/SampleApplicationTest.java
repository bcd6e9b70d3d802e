package dev.holdfast.sample;

import static io.opentelemetry.api.common.AttributeKey.stringKey;
import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.SpanData;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.web.client.RestClient;

class SampleApplicationTest {
    private static final InMemorySpanExporter SPANS = InMemorySpanExporter.create();
    private static ConfigurableApplicationContext context;

    @BeforeAll
    static void start() {
        context = new SpringApplicationBuilder(SampleApplication.class)
                .initializers(starting -> starting.getBeanFactory().registerSingleton("spans", SPANS))
                .run(
                        "--holdfast.uri=memory:",
                        "--server.port=0",
                        "--report.cron=-",
                        "--logging.level.dev.holdfast=debug");
    }

    @AfterAll
    static void stop() {
        context.close();
    }

    @Test
    void keepsEveryUpdateOnTheEmbeddedBackend() throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(8);
        try {
            RestClient http = RestClient.create(
                    "http://127.0.0.1:" + context.getEnvironment().getProperty("local.server.port"));
            Callable<Integer> sale =
                    () -> http.post().uri("/items/1/sales").retrieve().body(Integer.class);
            for (Future<Integer> result : threads.invokeAll(Collections.nCopies(80, sale))) {
                assertThat(result.get()).isBetween(920, 999);
            }
            assertThat(http.get().uri("/items/1/stock").retrieve().body(Integer.class))
                    .isEqualTo(920);
        } finally {
            threads.shutdown();
        }
    }

    @Test
    @ExtendWith(OutputCaptureExtension.class)
    void theAcquisitionAndItsLogLinesBelongToTheCallersTrace(CapturedOutput output) {
        Observation.createNotStarted("caller", context.getBean(ObservationRegistry.class))
                .observe(context.getBean(StockReport.class)::report);
        context.getBean(SdkTracerProvider.class).forceFlush().join(1, TimeUnit.MINUTES);

        SpanData caller = SPANS.getFinishedSpanItems().stream()
                .filter(span -> span.getName().equals("caller"))
                .findFirst()
                .orElseThrow();
        assertThat(output.getOut())
                .containsPattern(caller.getTraceId() + ".*Acquired lock \"stock-report\"")
                .containsPattern(caller.getTraceId() + ".*Releasing lock \"stock-report\"");
        assertThat(SPANS.getFinishedSpanItems())
                .filteredOn(span -> span.getParentSpanId().equals(caller.getSpanId()))
                .singleElement()
                .satisfies(span -> {
                    assertThat(span.getName()).isEqualTo("holdfast.lock.acquisition");
                    assertThat(span.getAttributes().asMap())
                            .containsEntry(stringKey("provider"), "memory")
                            .containsEntry(stringKey("outcome"), "acquired");
                });
    }
}
