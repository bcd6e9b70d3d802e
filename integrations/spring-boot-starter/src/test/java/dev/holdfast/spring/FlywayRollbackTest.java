package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.jdbc.TransactionFence;
import dev.holdfast.spring.shop.Items;
import dev.holdfast.spring.shop.Shop;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import javax.sql.DataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.io.ClassPathResource;

/** Tests whether an application's previous release starts after the next one has added the fence's table. */
@Tag("full")
class FlywayRollbackTest {
    private static final String SCRIPTS = "dev/holdfast/lock/jdbc";

    private final String database = "spring.datasource.url=jdbc:h2:mem:" + UUID.randomUUID() + ";DB_CLOSE_DELAY=-1";

    private void upgrade(String location) {
        try (var next = Shop.withoutServers(FencedInstance.Calls.class)
                .properties(database, "holdfast.fence.initialize-schema=never")
                .properties("spring.flyway.locations=classpath:db/migration," + location)
                .run()) {
            TransactionFence.requireTable(next.getBean(DataSource.class));
        }
    }

    private ConfigurableApplicationContext previousRelease() {
        return Shop.withoutServers().properties(database).run();
    }

    @Test
    void startsAfterAVersionedMigration(@TempDir Path migrations) throws Exception {
        Files.write(
                migrations.resolve("V2__holdfast_fence.sql"),
                new ClassPathResource(SCRIPTS + "/R__holdfast_fence.sql").getContentAsByteArray());
        upgrade("filesystem:" + migrations);
        try (var previous = previousRelease()) {
            assertThat(previous.getBean(Items.class).count()).isZero();
        }
    }

    @Test
    void startsAfterTheRepeatableScriptOnlyIfItIgnoresThatScript() {
        upgrade("classpath:" + SCRIPTS);
        assertThatThrownBy(this::previousRelease).hasMessageContaining("not resolved locally");
        try (var previous = Shop.withoutServers()
                .properties(database, "spring.flyway.ignore-migration-patterns=*:future,repeatable:missing")
                .run()) {
            assertThat(previous.getBean(Items.class).count()).isZero();
        }
    }
}
