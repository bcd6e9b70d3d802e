package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockStatus;
import dev.holdfast.lock.testing.LoggedWarnings;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** Tests the warning about a name that concatenates a collection or an array, and its remedy. */
@Isolated("other applications log to the same logger, and reset it")
class JoinedNameTest {
    @AutoClose
    private final LoggedWarnings warnings = new LoggedWarnings(DistributedLock.class);

    public record Order(Set<Integer> products) {}

    static class Shop {
        @DistributedLock(name = "${name}")
        public List<String> sell(List<Integer> ids, long[] array, Order order, LockClient locks)
                throws InterruptedException {
            return locks.heldLocks().orElseThrow().stream()
                    .map(LockStatus::name)
                    .toList();
        }
    }

    private void assertLocks(String name, String... expected) {
        new ApplicationContextRunner()
                .withUserConfiguration(LockAnnotationConfiguration.class)
                .withPropertyValues("name=" + name)
                .withBean(LockClient.class, new PausableClock()::openClient)
                .withBean(Shop.class)
                .run(context -> {
                    LockClient locks = context.getBean(LockClient.class);
                    for (int call = 0; call < 2; call++) {
                        assertThat(context.getBean(Shop.class)
                                        .sell(List.of(1, 2), new long[] {3, 4}, new Order(Set.of(5)), locks))
                                .containsExactlyInAnyOrder(expected);
                    }
                });
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "'product:' + #ids | product:1,2",
                "#array + ':product' | 3,4:product",
                "'product:' + #order.products | product:5",
                "'product:'.concat(#ids) | product:1,2",
                "'product:' + #ids.![#this] | product:1,2"
            })
    void warnsOnceAndKeepsTheName(String name, String lock) {
        assertLocks(name, lock);
        assertThat(warnings.messages())
                .singleElement()
                .asString()
                .contains(
                        name,
                        "#ids.!['product:' + #this]",
                        "stop the old instances",
                        "logging.level.dev.holdfast.spring.joined-name.dev.holdfast.spring.JoinedNameTest.Shop.sell=error");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "#ids.!['product:' + #this] | product:1;product:2",
                "#array | 3;4",
                "'product:' + #ids[0] | product:1",
                "'product:' + #ids.toString() | product:[1, 2]"
            })
    void acceptsANameThatJoinsNothingByAccident(String name, String locks) {
        assertLocks(name, locks.split(";", -1));
        assertThat(warnings.messages()).isEmpty();
    }

    @Test
    void theMigrationPageLocksEachElement() throws IOException {
        String page = Files.readString(Path.of("../../docs/migration.md"));
        assertThat(page).contains("`#ids.![");
        assertLocks(page.replaceAll("(?s).*`(#ids\\.!.*?)`.*", "$1"), "LOCK:product:1", "LOCK:product:2");
    }
}
