package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.Background;
import dev.holdfast.lock.testing.GaleraCluster;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.core.NestedExceptionUtils;

/** Tests {@code fenced = true} with instances on different Galera nodes, where a conflict can fail the commit itself. */
@Tag("full")
class FencedGaleraIT {
    private static GaleraCluster cluster;

    @BeforeAll
    static void startCluster() throws Exception {
        cluster = GaleraCluster.start("test", "shop");
    }

    @AfterAll
    static void stopCluster() {
        if (cluster != null) {
            cluster.close();
        }
    }

    private static FencedInstance on(int node, boolean jpa) {
        String address = LockOptions.show(cluster.nodes().get(node).published());
        return new FencedInstance("jdbc:mariadb://" + address + "/shop?user=root&password=test", jpa, pool -> {});
    }

    private static void fillStock(FencedInstance instance) {
        instance.jdbc.execute("CREATE OR REPLACE TABLE item (id BIGINT PRIMARY KEY, stock INT, lastToken BIGINT)");
        instance.jdbc.update("INSERT INTO item VALUES (1, 10, 0), (2, 10, 0)");
    }

    private static Runnable onAnotherThread(Runnable work) {
        return () -> Background.start(Executors.callable(work)).join();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void claimBetweenTheCheckAndTheCommitIsALoss(boolean jpa) {
        try (FencedInstance first = on(0, jpa);
                FencedInstance second = on(1, jpa)) {
            fillStock(first);
            first.beforeNextCommit(onAnotherThread(() -> second.calls.fenced(second::sell)));
            assertThatThrownBy(() -> first.calls.fenced(() -> first.sell(2, () -> {})))
                    .isInstanceOf(LeaseLostException.class)
                    .hasMessageContaining("another holder has claimed");

            first.calls.fenced(first::sell);
            assertThat(first.stock(1)).isEqualTo(8);
            assertThat(first.stock(2)).isEqualTo(10);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void conflictWithAnUnrelatedWriteIsNoLoss(boolean jpa) {
        try (FencedInstance first = on(0, jpa);
                FencedInstance second = on(1, jpa)) {
            fillStock(second);
            first.beforeNextCommit(onAnotherThread(() -> second.jdbc.update("UPDATE item SET stock = 0")));
            assertThatThrownBy(() -> first.calls.fenced(first::sell))
                    .isNotInstanceOf(LeaseLostException.class)
                    .extracting(failure -> NestedExceptionUtils.getMostSpecificCause(failure))
                    .hasFieldOrPropertyWithValue("SQLState", "40001");
        }
    }
}
