package dev.holdfast.lock.redis.client.topology;

import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.fail;

import dev.holdfast.lock.testing.FaultyTime;
import dev.holdfast.lock.testing.Wait;
import java.net.InetSocketAddress;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class RouterTest implements Discovery, Router.Listener {
    private final FaultyTime time = new FaultyTime();
    private final AtomicInteger polls = new AtomicInteger();
    private final AtomicInteger queriesAfterFailure = new AtomicInteger();

    @Test
    void discoveryResumesAfterItsTimersWereRefused() throws Exception {
        Router router = new Router(this, address -> fail("No request is sent"), time, this);
        try {
            time.refuseAfter(0);
            assertThatThrownBy(() -> router.routes(Wait.inMillis(20_000))).isInstanceOf(InternalError.class);
            assertThatThrownBy(router::refreshSoon).isInstanceOf(InternalError.class);
            time.recover();

            router.routes(Wait.inMillis(20_000));
            Wait.until("a failed request starts a query", () -> {
                router.refreshSoon();
                return queriesAfterFailure.get() > 0;
            });
            Wait.until("the router polls", () -> polls.get() > 0);
        } finally {
            router.close();
        }
    }

    @Override
    public void open(Consumer<Routes> listener, long deadline) {
        listener.accept(Routes.to(InetSocketAddress.createUnresolved("127.0.0.1", 1)));
    }

    @Override
    public void refresh(boolean afterFailure) {
        queriesAfterFailure.addAndGet(afterFailure ? 1 : 0);
    }

    @Override
    public void routesChanged(boolean primaryReplaced) {}

    @Override
    public void polled() {
        polls.incrementAndGet();
    }
}
