package dev.holdfast.lock.etcd;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Lets the concurrent logins of one jetcd client share a request. Thread-safe.
 *
 * <p>While jetcd has no token, as on a new connection or after its token has expired, it logs in for each call. etcd
 * computes a bcrypt hash per login, so one round of renewals would occupy a member for longer than the leases last. A
 * jetcd client never changes its credentials, so all its logins are the same request.
 */
final class SharedLogin implements ClientInterceptor {
    private static final String METHOD = "etcdserverpb.Auth/Authenticate";

    private record Outcome(@Nullable Object response, Status status) {}

    private final AtomicReference<@Nullable CompletableFuture<Outcome>> pending = new AtomicReference<>();

    @Override
    public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
        if (!METHOD.equals(method.getFullMethodName())) {
            return next.newCall(method, options);
        }
        return new ClientCall<>() {
            private @Nullable Listener<R> listener;

            @Override
            public void start(Listener<R> listener, Metadata headers) {
                this.listener = listener;
            }

            @Override
            public void sendMessage(Q request) {
                Listener<R> caller = Objects.requireNonNull(listener);
                var unused = login(method, options, next, request).thenAccept(outcome -> deliver(outcome, caller));
            }

            @Override
            public void request(int messages) {}

            @Override
            public void halfClose() {}

            /** Leaves the request to the other callers. It ends at the channel's deadline. */
            @Override
            public void cancel(@Nullable String message, @Nullable Throwable cause) {}
        };
    }

    /** Returns the outcome of the login in progress, or of a new one. */
    private <Q, R> CompletableFuture<Outcome> login(
            MethodDescriptor<Q, R> method, CallOptions options, Channel next, Q request) {
        CompletableFuture<Outcome> login = new CompletableFuture<>();
        CompletableFuture<Outcome> other = pending.compareAndExchange(null, login);
        if (other != null) {
            return other;
        }
        try {
            ClientCall<Q, R> call = next.newCall(method, options);
            call.start(
                    new ClientCall.Listener<>() {
                        private @Nullable R response;

                        @Override
                        public void onMessage(R message) {
                            response = message;
                        }

                        @Override
                        public void onClose(Status status, Metadata trailers) {
                            end(login, response, status);
                        }
                    },
                    new Metadata());
            call.request(1);
            call.sendMessage(request);
            call.halfClose();
        } catch (RuntimeException | Error e) {
            end(login, null, Status.fromThrowable(e));
        }
        return login;
    }

    private void end(CompletableFuture<Outcome> login, @Nullable Object response, Status status) {
        pending.compareAndSet(login, null);
        login.complete(new Outcome(response, status));
    }

    @SuppressWarnings("unchecked") // All shared calls are of the same method.
    private static <R> void deliver(Outcome outcome, ClientCall.Listener<R> caller) {
        if (outcome.response() != null) {
            caller.onMessage((R) outcome.response());
        }
        caller.onClose(outcome.status(), new Metadata());
    }
}
