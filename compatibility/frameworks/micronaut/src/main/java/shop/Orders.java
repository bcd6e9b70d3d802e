package shop;

import io.micronaut.configuration.kafka.annotation.KafkaListener;
import io.micronaut.configuration.kafka.annotation.OffsetReset;
import io.micronaut.configuration.kafka.annotation.Topic;
import jakarta.inject.Inject;

@KafkaListener(groupId = "${topic}", offsetReset = OffsetReset.EARLIEST)
class Orders {
    @Inject
    Shop shop;

    @Topic("${topic}")
    void sell(String sku) throws Exception {
        shop.sell(Integer.parseInt(sku));
    }
}
