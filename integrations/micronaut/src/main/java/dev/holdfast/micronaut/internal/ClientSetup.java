package dev.holdfast.micronaut.internal;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.internal.hooks.ClientProperties;
import dev.holdfast.lock.internal.hooks.TransactionRefusal;
import io.micronaut.context.BeanContext;
import io.micronaut.context.event.BeanCreatedEvent;
import io.micronaut.context.event.BeanCreatedEventListener;
import jakarta.inject.Singleton;

/** Makes each new client enforce {@code holdfast.require}, and refuse locks inside transactions. */
@Singleton
final class ClientSetup implements BeanCreatedEventListener<LockClient> {
    @Override
    public LockClient onCreated(BeanCreatedEvent<LockClient> event) {
        BeanContext beans = event.getSource();
        LockClient client = event.getBean();
        try {
            client.require(beans.getBean(ClientProperties.class).requirements());
        } catch (RuntimeException e) {
            client.close();
            throw e;
        }
        beans.findBean(Transactions.class)
                .ifPresent(transactions -> client.addListener(new TransactionRefusal(transactions::isActive)));
        return client;
    }
}
