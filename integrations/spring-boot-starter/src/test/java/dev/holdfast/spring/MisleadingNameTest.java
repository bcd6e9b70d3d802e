package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;

/** Tests the refusal of templates and joined collections in names, and follows each spelling that a message gives. */
class MisleadingNameTest {
    private static final Pattern SPELLINGS =
            Pattern.compile("Write \"(.*)\", and stop.* keeps today's lock is \"(.*)\"");

    public record Order(int id, Set<Integer> products) {}

    public static class Keys {
        public String getStock() {
            return "order:1";
        }
    }

    abstract static class Seller {
        @Autowired
        LockClient locks;

        abstract List<String> sell(int id, List<Integer> ids, long[] array, Order order, byte[] digest)
                throws InterruptedException;

        List<String> held() throws InterruptedException {
            return locks.heldLocks().orElseThrow().stream()
                    .map(LockStatus::name)
                    .sorted()
                    .toList();
        }
    }

    static class Shop extends Seller {
        @Override
        @DistributedLock(name = "${name}")
        List<String> sell(int id, List<Integer> ids, long[] array, Order order, byte[] digest)
                throws InterruptedException {
            return held();
        }
    }

    static class WithPlaceholder extends Seller {
        @Override
        @DistributedLock(name = "order:${order.id}")
        List<String> sell(int id, List<Integer> ids, long[] array, Order order, byte[] digest)
                throws InterruptedException {
            return held();
        }
    }

    static class WithDefault extends Seller {
        @Override
        @DistributedLock(name = "'order' + ':${id:host}'")
        List<String> sell(int id, List<Integer> ids, long[] array, Order order, byte[] digest)
                throws InterruptedException {
            return held();
        }
    }

    static class WithSetting extends Seller {
        @Override
        @DistributedLock(name = "${order.prefix}:all")
        List<String> sell(int id, List<Integer> ids, long[] array, Order order, byte[] digest)
                throws InterruptedException {
            return held();
        }
    }

    private static ApplicationContextRunner application(Class<? extends Seller> seller, String name) {
        return Startups.with(seller)
                .withBean("keys", Keys.class)
                .withPropertyValues("name=" + name, "order.id=host", "order.prefix=orders");
    }

    private static List<String> sell(ApplicationContext context) throws InterruptedException {
        return context.getBean(Seller.class)
                .sell(1, List.of(1, 2), new long[] {3, 4}, new Order(1, Set.of(5)), new byte[] {6, 7});
    }

    private static void assertLocks(String name, String... locks) {
        application(Shop.class, name).run(context -> assertThat(sell(context)).containsExactly(locks));
    }

    private static void assertSpellings(String refusal, String todaysLock) {
        Matcher spellings = SPELLINGS.matcher(refusal);
        assertThat(spellings.find()).as(refusal).isTrue();
        assertLocks(spellings.group(1), "order:1");
        assertLocks(spellings.group(2), todaysLock);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "order:{id} | order:{id}",
                "order:{0} | order:{0}",
                "order:{order.id} | order:{order.id}",
                "order:$id | order:$id",
                "'order:{id}' | order:{id}",
                "'order:#id' | order:#id",
                "'order:#{id}' | order:#{id}",
                "'order' + ':$id' | order:$id",
                "@keys.stock | @keys.stock"
            })
    void aTemplateIsRefused(String name, String todaysLock) {
        assertSpellings(Startups.refusal(application(Shop.class, name)), todaysLock);
    }

    @Test
    void aTemplateWithAnUnknownVariableIsRefused() {
        assertThat(Startups.refusal(application(Shop.class, "order:{orderId}"))).contains("'order:{' + 'orderId}'");
    }

    @ParameterizedTest
    @ValueSource(classes = {WithPlaceholder.class, WithDefault.class})
    void aPlaceholderForAnArgumentIsRefused(Class<? extends Seller> seller) {
        assertSpellings(Startups.refusal(application(seller, "")), "order:host");
    }

    @Test
    void aPlaceholderThatOnlyBeginsLikeAParameterIsASetting() {
        application(WithSetting.class, "")
                .run(context -> assertThat(sell(context)).containsExactly("orders:all"));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {"#ids | 1,2", "#p1 | 1,2", "#array | 3,4"})
    void aJoinedParameterIsRefusedAtStartup(String operand, String joined) {
        List<String> quoted = Pattern.compile("\"(.*?)\"")
                .matcher(Startups.refusal(application(Shop.class, "'order:' + " + operand)))
                .results()
                .map(match -> match.group(1))
                .toList();
        assertLocks(
                quoted.get(1).replace("PREFIX", "order:"),
                Stream.of(joined.split(",", -1)).map(id -> "order:" + id).toArray(String[]::new));
        assertLocks("'order:' + " + quoted.get(2), "order:" + joined);
    }

    @ParameterizedTest
    @ValueSource(strings = {"'order:' + #order.products", "'order:'.concat(#ids)", "'order:' + #ids.![#this]"})
    void anotherJoinIsRefusedAtTheCall(String name) {
        application(Shop.class, name)
                .run(context -> assertThatThrownBy(() -> sell(context)).hasStackTraceContaining("joins a collection"));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "#array | 3;4",
                "'order:' + #ids[0] | order:1",
                "'batch:' + #ids.toString() | batch:[1, 2]",
                "'batch:' + T(org.springframework.util.StringUtils).collectionToCommaDelimitedString(#ids) | batch:1,2",
                "'file:' + #digest | file:6,7",
                "'{orders}:lock' | {orders}:lock",
                "{orders}:import | {orders}:import",
                "'{id}:' + #id | {id}:1",
                "'{' + #id + '}:lock' | {1}:lock",
                "com.shop.Job$Inner | com.shop.Job$Inner",
                "mail@keys.example | mail@keys.example"
            })
    void aCorrectNameKeepsItsLock(String name, String locks) {
        assertLocks(name, locks.split(";", -1));
    }

    @Test
    void theMigrationPageLocksEachElement() throws IOException {
        String page = Files.readString(Path.of("../../docs/migration.md"));
        assertThat(page).contains("`#ids.![");
        assertLocks(page.replaceAll("(?s).*`(#ids\\.!.*?)`.*", "$1"), "LOCK:product:1", "LOCK:product:2");
    }
}
