package dev.holdfast.examples;

import static dev.holdfast.examples.CouponSale.CLIENTS;
import static dev.holdfast.examples.CouponSale.COUPONS;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.utility.DockerImageName;

/** Runs the example on Redis with {@code fair=true}. */
@Tag("full")
class CouponSaleIT {
    private static final GenericContainer<?> REDIS = new GenericContainer<>(DockerImageName.parse("redis:8.0"))
            .withExposedPorts(6379)
            .waitingFor(Wait.forLogMessage(".*Ready to accept connections.*", 1));

    @BeforeAll
    static void start() {
        REDIS.start();
    }

    @AfterAll
    static void stop() {
        REDIS.stop();
    }

    private static List<Integer> run(IntUnaryOperator clientOf) throws Exception {
        return CouponSale.run("redis://" + REDIS.getHost() + ":" + REDIS.getMappedPort(6379) + "?fair=true", clientOf);
    }

    @Test
    void behindARoundRobinBalancerTheFirstHundredRequestsGetTheCoupons() throws Exception {
        IntUnaryOperator roundRobin = request -> request % CLIENTS;
        assertThat(run(roundRobin))
                .isEqualTo(IntStream.rangeClosed(1, 100).boxed().toList())
                .isEqualTo(CouponSale.promisedOrder(roundRobin).subList(0, COUPONS));
    }

    @Test
    void unevenlyLoadedClientsTakeTurns() throws Exception {
        IntUnaryOperator uneven = request -> request <= 5 ? 3 : request % 7 % 3;
        assertThat(run(uneven))
                .startsWith(1, 6, 8, 9, 2, 7, 11, 12)
                .isEqualTo(CouponSale.promisedOrder(uneven).subList(0, COUPONS));
    }
}
