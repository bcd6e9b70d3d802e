package dev.holdfast.lock.redis.client.topology;

import dev.holdfast.lock.spi.support.Mutex;
import java.net.InetSocketAddress;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Takes the address of the only primary from a supplier that does not block. */
final class SuppliedPrimary implements Discovery {
    private final Supplier<InetSocketAddress> supplier;
    private final Mutex mutex = new Mutex();
    private volatile Consumer<Routes> listener = routes -> {};
    private volatile @Nullable InetSocketAddress reported;

    SuppliedPrimary(Supplier<InetSocketAddress> supplier) {
        this.supplier = supplier;
    }

    @Override
    public void open(Consumer<Routes> listener, long deadline) {
        this.listener = listener;
        refresh(false);
    }

    @Override
    public void refresh(boolean afterFailure) {
        mutex.run(() -> {
            InetSocketAddress primary = supplier.get();
            listener.accept(Routes.to(primary));
            reported = primary;
        });
    }

    @Override
    public void beforeRequest() {
        if (!supplier.get().equals(reported)) {
            refresh(false);
        }
    }
}
