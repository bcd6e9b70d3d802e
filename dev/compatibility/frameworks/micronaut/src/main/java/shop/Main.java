package shop;

import static io.micronaut.data.connection.jdbc.advice.DelegatingDataSource.unwrapDataSource;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.postgresql.PostgresLockProvider;
import io.micronaut.context.ApplicationContext;
import io.micronaut.runtime.Micronaut;
import javax.sql.DataSource;

public class Main {
    public static void main(String[] arguments) throws Exception {
        ApplicationContext context = Micronaut.run(Main.class, arguments);
        DataSource pool = unwrapDataSource(context.getBean(DataSource.class));
        try (LockClient locks = LockProviders.open(
                PostgresLockProvider.on(pool), LockOptions.builder("postgresql").build())) {
            locks.run(LockRequest.of("pooled"), lease -> System.out.println("locked through the pool"));
        }
        context.getBean(Commands.class).serve();
    }
}
