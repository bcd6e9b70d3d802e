package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class FencedSaleTest {
    @Test
    void onlyTheUnfencedRunLosesASale() throws Exception {
        assertThat(FencedSale.run(false)).isEqualTo("A commits; stock 9, B's sale is LOST");
        assertThat(FencedSale.run(true)).isEqualTo("A rolls back; stock 7, B's sale stands");
    }
}
