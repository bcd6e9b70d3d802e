package dev.holdfast.lock.etcd;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.MethodDescriptor;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Sends only the first message of each keep-alive stream. jetcd's {@code keepAliveOnce} repeats its request when it
 * closes the stream and ignores the second response, which would double the servers' work.
 *
 * <p>A long-lived stream is no alternative, because jetcd offers one only with its own wall-clock schedule.
 */
final class SingleKeepAlive implements ClientInterceptor {
    private static final String METHOD = "etcdserverpb.Lease/LeaseKeepAlive";

    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
        ClientCall<Q, R> call = next.newCall(method, options);
        if (!METHOD.equals(method.getFullMethodName())) {
            return call;
        }
        AtomicBoolean sent = new AtomicBoolean();
        return new SimpleForwardingClientCall<>(call) {
            @Override
            public void sendMessage(Q message) {
                if (sent.compareAndSet(false, true)) {
                    super.sendMessage(message);
                }
            }
        };
    }
}
