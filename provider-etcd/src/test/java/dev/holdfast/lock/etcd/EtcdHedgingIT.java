package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.ReleaseOutcome;
import dev.holdfast.lock.spi.AcquireAttempt;
import dev.holdfast.lock.spi.AcquireResult;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.Hold;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.TestAttempt;
import dev.holdfast.lock.testing.Wait;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.api.RequestOp;
import io.etcd.jetcd.api.TxnRequest;
import io.etcd.jetcd.api.TxnResponse;
import io.etcd.jetcd.options.LeaseOption;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Checks that a request is repeated at another member. Two connections to one server stand in for two members. */
class EtcdHedgingIT extends SingleMemberFixture {
    /** etcd drops the proposals that are in flight when the leader changes, and reports that only seconds later. */
    @Test
    void acquireSucceedsAlthoughTheMemberThatServedTheReadDropsTheWrite() throws Exception {
        WriteDropper dropper = new WriteDropper();
        try (Client healthy = server.sharedClient();
                Client dropping = TestCluster.clientBuilder(server.nodes())
                        .interceptor(dropper)
                        .build()) {
            var members = new TwoMembers(Proxies.withService(healthy, "getKVClient", dropping.getKVClient()), healthy);
            LockBackend backend = EtcdBackend.open(members, EtcdSettings.read(server.options("")), Wait.TIME);
            try {
                // An attempt that will not wait reads the queue before it writes.
                var attempt =
                        Proxies.override(AcquireAttempt.class, TestAttempt.of("hedged"), "mayQueue", none -> false);
                var granted = (AcquireResult.Granted) backend.acquire(attempt, Wait.inMillis(6000));

                assertThat(dropper.dropped).hasValue(1);
                assertThat(server.contenders("hedged")).hasSize(1);
                granted.hold().release(Wait.inMillis(5000));
                assertThat(server.contenders("hedged")).isEmpty();
            } finally {
                backend.close();
            }
        }
    }

    @Test
    void releaseWaitsForTheSlowMemberThatDeletedTheKey() throws Exception {
        ResponseHolder holder = new ResponseHolder();
        try (Client healthy = server.sharedClient();
                Client slow = TestCluster.clientBuilder(server.nodes())
                        .interceptor(holder)
                        .build()) {
            var members = new TwoMembers(slow, healthy);
            LockBackend backend = EtcdBackend.open(members, EtcdSettings.read(server.options("")), Wait.TIME);
            try {
                var granted = (AcquireResult.Granted)
                        backend.acquire(TestAttempt.of("hedged-release"), Wait.inMillis(20_000));
                long leaseId = server.contenders("hedged-release").get(0).getLease();
                members.current = members.first;
                holder.holding = true;
                // The second member is asked after half of this time, and the rest of the test must fit into the other
                // half.
                var release = Background.start(() -> granted.hold().release(Wait.inMillis(10_000)));
                // The client revokes the lease once the second member has reported that the key is gone.
                Wait.until(
                        "the lease is revoked",
                        () -> server.admin(etcd -> etcd.getLeaseClient().timeToLive(leaseId, LeaseOption.DEFAULT))
                                        .getTTL()
                                < 0);
                holder.resume.complete(null);
                assertThat(release.get()).isEqualTo(ReleaseOutcome.RELEASED);
            } finally {
                holder.resume.complete(null);
                backend.close();
            }
        }
    }

    @Test
    void repeatedHandoffFindsItsKeyAlthoughKeysOnlyReadsOmitTheLease() throws Exception {
        handOffTwice(
                "hedged-found",
                false,
                handoff -> assertThat(handoff)
                        .succeedsWithin(Duration.ofSeconds(20))
                        .isNotInstanceOf(AcquireResult.Busy.class));
    }

    /** After any other failure the engine sends a plain release, which would report the released lock as lost. */
    @Test
    void repeatedHandoffThatFindsNoKeyHasAnUnknownOutcome() throws Exception {
        handOffTwice(
                "hedged-missing",
                true,
                handoff -> assertThat(handoff)
                        .failsWithin(Duration.ofSeconds(20))
                        .withThrowableThat()
                        .havingRootCause()
                        .isInstanceOfSatisfying(
                                BackendException.class,
                                e -> assertThat(e.kind()).isEqualTo(BackendException.Kind.UNCLEAR)));
    }

    /** The first member executes a handoff and does not respond, so the second one receives the same request. */
    private void handOffTwice(String name, boolean revokeNext, Consumer<CompletableFuture<AcquireResult>> check)
            throws Exception {
        ResponseHolder holder = new ResponseHolder();
        try (Client healthy = TestCluster.clientBuilder(server.nodes())
                        .interceptor(new LeaseOmitter())
                        .build();
                Client slow = TestCluster.clientBuilder(server.nodes())
                        .interceptor(holder)
                        .build()) {
            var members = new TwoMembers(Proxies.withService(healthy, "getKVClient", slow.getKVClient()), healthy);
            EtcdBackend backend = EtcdBackend.open(members, EtcdSettings.read(server.options("")), Wait.TIME);
            try {
                Hold hold = Clients.granted(backend, TestAttempt.of(name));
                // A handoff needs an idle lease.
                Clients.release(Clients.granted(backend, TestAttempt.of(name + "-idle")));
                members.current = members.first;
                holder.holding = true;

                TestAttempt next = TestAttempt.of(name);
                var handoff = Background.start(() -> backend.releaseAndQueue(hold, next, Wait.inMillis(6000)));
                Wait.until(
                        "the first member has executed the handoff",
                        () -> server.contenders(name).get(0).getKey().toString().endsWith(next.id()));
                if (revokeNext) {
                    long lease = server.contenders(name).get(0).getLease();
                    server.admin(etcd -> etcd.getLeaseClient().revoke(lease));
                }
                check.accept(handoff);
            } finally {
                holder.resume.complete(null);
                backend.close();
            }
        }
    }

    /** Imitates etcd 3.7, which omits the lease from the result of a keys-only read. */
    private static final class LeaseOmitter implements ClientInterceptor {
        @Override
        public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
            return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
                private volatile Q request;

                @Override
                public void sendMessage(Q message) {
                    request = message;
                    super.sendMessage(message);
                }

                @Override
                public void start(Listener<R> listener, Metadata headers) {
                    super.start(
                            new SimpleForwardingClientCallListener<>(listener) {
                                @Override
                                @SuppressWarnings("unchecked") // R is TxnResponse.
                                public void onMessage(R message) {
                                    super.onMessage(
                                            message instanceof TxnResponse txn
                                                    ? (R) omitLeases((TxnRequest) request, txn)
                                                    : message);
                                }
                            },
                            headers);
                }
            };
        }

        private static TxnResponse omitLeases(TxnRequest request, TxnResponse response) {
            List<RequestOp> operations = response.getSucceeded() ? request.getSuccessList() : request.getFailureList();
            TxnResponse.Builder result = response.toBuilder();
            for (int i = 0; i < operations.size(); i++) {
                if (operations.get(i).getRequestRange().getKeysOnly()) {
                    result.getResponsesBuilder(i)
                            .getResponseRangeBuilder()
                            .getKvsBuilderList()
                            .forEach(key -> key.clearLease());
                }
            }
            return result.build();
        }
    }

    /** Holds back the response to each call that starts while {@code holding} is set. */
    private static final class ResponseHolder implements ClientInterceptor {
        final CompletableFuture<Void> resume = new CompletableFuture<>();
        volatile boolean holding;

        @Override
        public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
            if (!holding) {
                return next.newCall(method, options);
            }
            return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
                @Override
                public void start(Listener<R> listener, Metadata headers) {
                    super.start(
                            new SimpleForwardingClientCallListener<>(listener) {
                                private R response;

                                @Override
                                public void onMessage(R message) {
                                    response = message;
                                }

                                @Override
                                public void onClose(Status status, Metadata trailers) {
                                    var unused = resume.thenRun(() -> {
                                        if (response != null) {
                                            listener.onMessage(response);
                                        }
                                        listener.onClose(status, trailers);
                                    });
                                }
                            },
                            headers);
                }
            };
        }
    }

    /** Never sends a transaction that creates keys, and never responds to it. */
    private static final class WriteDropper implements ClientInterceptor {
        final AtomicInteger dropped = new AtomicInteger();

        @Override
        public <Q, R> ClientCall<Q, R> interceptCall(MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
            return new SimpleForwardingClientCall<>(next.newCall(method, options)) {
                private boolean drop;

                @Override
                public void sendMessage(Q message) {
                    drop = message instanceof TxnRequest txn
                            && txn.getSuccessList().stream().anyMatch(RequestOp::hasRequestPut);
                    if (drop) {
                        dropped.incrementAndGet();
                    } else {
                        super.sendMessage(message);
                    }
                }

                @Override
                public void halfClose() {
                    if (!drop) {
                        super.halfClose();
                    }
                }
            };
        }
    }

    /** Uses the first client until it is slow or broken, and the second from then on. */
    private static final class TwoMembers implements MemberSelector {
        private final ClusterIdentity cluster = new ClusterIdentity();
        private final MemberConnection first;
        private final MemberConnection second;
        private volatile MemberConnection current;

        TwoMembers(Client first, Client second) {
            this.first = new MemberConnection(new MemberClient("first", first, cluster, () -> false), null, Wait.TIME);
            this.second =
                    new MemberConnection(new MemberClient("second", second, cluster, () -> false), null, Wait.TIME);
            this.current = this.first;
        }

        @Override
        public MemberConnection current() {
            return current;
        }

        @Override
        public void avoid(MemberConnection connection) {
            current = second;
        }

        @Override
        public void discard(MemberConnection connection) {
            current = second;
        }

        @Override
        public ClusterIdentity cluster() {
            return cluster;
        }

        @Override
        public int size() {
            return 2;
        }

        @Override
        public List<String> targets() {
            return List.of();
        }

        @Override
        public void onReconnect(Runnable action) {}

        @Override
        public void close() {}
    }
}
