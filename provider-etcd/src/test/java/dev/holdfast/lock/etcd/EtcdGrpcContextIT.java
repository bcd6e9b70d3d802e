package dev.holdfast.lock.etcd;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockRequest;
import io.grpc.Context;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests callers that are handlers of a gRPC service. */
class EtcdGrpcContextIT extends SingleMemberFixture {
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void theEndOfAHandlersCallCancelsNoRequest(boolean suppliedClient) throws Exception {
        try (LockClient client = suppliedClient
                        ? LockClient.open(EtcdLockProvider.on(server.sharedClient()), LockOptions.parse("etcd:"))
                        : clients.open(server);
                Context.CancellableContext call = Context.current().withCancellation()) {
            call.cancel(null);

            assertThat(call.call(() -> client.tryRun(LockRequest.of("handler"), lease -> {})))
                    .isTrue();
        }
    }
}
