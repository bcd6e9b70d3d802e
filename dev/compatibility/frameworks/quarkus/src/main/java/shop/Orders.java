package shop;

import io.smallrye.reactive.messaging.annotations.Blocking;
import jakarta.inject.Inject;
import jakarta.inject.Singleton;
import org.eclipse.microprofile.reactive.messaging.Incoming;

@Singleton
class Orders {
    @Inject
    Shop shop;

    @Incoming("orders")
    @Blocking
    public void sell(String sku) throws Exception {
        shop.sell(Integer.parseInt(sku));
    }
}
