package dev.holdfast.sample;

import io.opentelemetry.context.Context;
import io.opentelemetry.sdk.trace.ReadWriteSpan;
import io.opentelemetry.sdk.trace.ReadableSpan;
import io.opentelemetry.sdk.trace.SpanProcessor;
import io.opentelemetry.sdk.trace.data.SpanData;
import org.springframework.stereotype.Component;

/** Prints each span of the OpenTelemetry SDK, for TracedSampleIT. */
@Component
class SpanPrinter implements SpanProcessor {
    @Override
    public void onEnd(ReadableSpan ended) {
        SpanData span = ended.toSpanData();
        System.out.println("SPAN " + span.getName() + " trace=" + span.getTraceId() + " id=" + span.getSpanId()
                + " parent=" + span.getParentSpanId() + " nanos=" + ended.getLatencyNanos()
                + " status=" + span.getStatus().getStatusCode() + " " + span.getAttributes().asMap());
    }

    @Override
    public boolean isEndRequired() {
        return true;
    }

    @Override
    public void onStart(Context parent, ReadWriteSpan span) {}

    @Override
    public boolean isStartRequired() {
        return false;
    }
}
