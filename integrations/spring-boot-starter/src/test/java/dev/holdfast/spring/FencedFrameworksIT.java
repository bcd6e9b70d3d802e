package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.spring.shop.Postgres;
import dev.holdfast.spring.shop.Shop;
import java.util.concurrent.Executors;
import java.util.function.BiConsumer;
import javax.sql.DataSource;
import org.apache.ibatis.annotations.Select;
import org.apache.ibatis.annotations.Update;
import org.jooq.DSLContext;
import org.jooq.Field;
import org.jooq.SQLDialect;
import org.jooq.impl.DSL;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;
import org.mybatis.spring.SqlSessionTemplate;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.annotation.Id;
import org.springframework.data.jdbc.core.JdbcAggregateOperations;
import org.springframework.data.jdbc.repository.config.AbstractJdbcConfiguration;
import org.springframework.data.relational.core.mapping.Table;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;

/** Forces two sales to overlap, in two instances whose locks do not exclude each other, with each way to access data. */
@Tag("full")
@ParameterizedClass
@EnumSource(FencedFrameworksIT.Framework.class)
class FencedFrameworksIT {
    interface Stocks {
        @Select("SELECT stock FROM item WHERE id = 1")
        int read();

        @Update("UPDATE item SET stock = #{stock} WHERE id = 1")
        void write(int stock);

        static Stocks of(ConfigurableApplicationContext shop) {
            SqlSessionTemplate sessions = shop.getBean(SqlSessionTemplate.class);
            sessions.getConfiguration().addMapper(Stocks.class);
            return sessions.getMapper(Stocks.class);
        }
    }

    private static Postgres server;
    private static Instance first;
    private static Instance second;

    @Parameter
    Framework framework;

    enum Framework {
        MYBATIS,
        JOOQ,
        SPRING_DATA_JDBC
    }

    @Table("item")
    record Row(@Id long id, int stock) {}

    private static final class Instance {
        final ConfigurableApplicationContext context;
        final FencedInstance.Calls calls;
        final Stocks mapper;
        final DSLContext jooq;
        final JdbcAggregateOperations aggregates;

        Instance(String[] database) {
            context = Shop.withoutServers(FencedInstance.Calls.class, AbstractJdbcConfiguration.class)
                    .properties(database)
                    .properties("holdfast.fence.initialize-schema=always")
                    .run();
            calls = context.getBean(FencedInstance.Calls.class);
            mapper = Stocks.of(context);
            // Spring Boot connects jOOQ in the same way.
            jooq = DSL.using(
                    new TransactionAwareDataSourceProxy(context.getBean(DataSource.class)), SQLDialect.POSTGRES);
            aggregates = context.getBean(JdbcAggregateOperations.class);
        }

        void sell(Framework framework, int quantity, Runnable afterRead) {
            Field<Integer> column = DSL.field("stock", Integer.class);
            int stock = switch (framework) {
                case MYBATIS -> mapper.read();
                case JOOQ -> jooq.select(column).from("item").fetchSingle(column);
                case SPRING_DATA_JDBC -> aggregates.findById(1L, Row.class).stock();
            };
            afterRead.run();
            switch (framework) {
                case MYBATIS -> mapper.write(stock - quantity);
                case JOOQ ->
                    jooq.update(DSL.table("item")).set(column, stock - quantity).execute();
                case SPRING_DATA_JDBC -> aggregates.update(new Row(1, stock - quantity));
            }
        }
    }

    @BeforeAll
    static void start() throws Exception {
        server = Postgres.start();
        String[] database = server.createDatabase("shop");
        first = new Instance(database);
        second = new Instance(database);
    }

    @AfterAll
    static void stop() {
        try (Postgres stopping = server) {
            first.context.close();
            second.context.close();
        }
    }

    @BeforeEach
    void restock() {
        first.context
                .getBean(JdbcTemplate.class)
                .execute("DELETE FROM item; INSERT INTO item (id, stock) VALUES (1, 100)");
    }

    /** Sells 10 in the second instance, between the read and the write of a sale of 1 in the first. */
    private void overlap(BiConsumer<FencedInstance.Calls, Runnable> method) {
        Runnable other = () -> method.accept(second.calls, () -> second.sell(framework, 10, () -> {}));
        method.accept(
                first.calls,
                () -> first.sell(
                        framework,
                        1,
                        () -> Background.start(Executors.callable(other)).join()));
    }

    @Test
    void withoutTheFenceTheSecondSaleIsLost() {
        overlap(FencedInstance.Calls::unfenced);
        assertThat(first.mapper.read()).isEqualTo(99);
    }

    @Test
    void withTheFenceTheFirstSaleRollsBack() {
        assertThatThrownBy(() -> overlap(FencedInstance.Calls::fenced)).isInstanceOf(LeaseLostException.class);
        assertThat(first.mapper.read()).isEqualTo(90);
    }
}
