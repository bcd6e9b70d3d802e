package shop;

import dev.holdfast.spring.DistributedLock;
import jakarta.persistence.EntityManager;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

/** The same sale with and without a fence. No renewal of a long lease falls into a test and reveals its loss. */
@Service
@Transactional
public class Sales {
    private final EntityManager entities;

    Sales(EntityManager entities) {
        this.entities = entities;
    }

    @DistributedLock(name = "item", waitUpTo = "1m", lease = "10m", fenced = true)
    public void fenced(Runnable afterRead) {
        sell(afterRead);
    }

    @DistributedLock(name = "item", waitUpTo = "1m", lease = "10m")
    public void unfenced(Runnable afterRead) {
        sell(afterRead);
    }

    @DistributedLock(name = "item", waitUpTo = "1m", lease = "5s", fenced = true)
    public void fencedWithShortLease(Runnable afterRead) {
        sell(afterRead);
    }

    @DistributedLock(name = "item", waitUpTo = "1m", lease = "5s")
    public void unfencedWithShortLease(Runnable afterRead) {
        sell(afterRead);
    }

    private void sell(Runnable afterRead) {
        Item item = entities.find(Item.class, 1L);
        afterRead.run();
        item.stock--;
    }
}
