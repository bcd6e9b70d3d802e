package dev.holdfast.spring.internal.entity;

import static org.assertj.core.api.Assertions.assertThat;

import java.math.BigDecimal;
import java.time.LocalTime;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RoundingTest {
    @ParameterizedTest
    @CsvSource({"1.005, 1.01, true", "10, 10.00, true", "1.005, 1.00, false", "1.00, 1.01, false", "0.40, 0, false"})
    void aDecimalIsRoundedToTheStoredScale(BigDecimal sent, BigDecimal stored, boolean same) {
        assertThat(Rounding.couldStore(sent, stored)).isEqualTo(same);
    }

    @ParameterizedTest
    @CsvSource({
        "10:00:00.7, 10:00:01, true",
        "10:00:00.7, 10:00:00, true",
        "10:00:00.123456789, 10:00:00.123457, true",
        "10:00:00, 10:00:01, false",
        "10:00:00.123, 10:00:00.124, false",
        "10:00:00.123456, 10:00:00.123457, false"
    })
    void aTimeIsRoundedOrTruncated(LocalTime sent, LocalTime stored, boolean same) {
        assertThat(Rounding.couldStore(sent, stored)).isEqualTo(same);
    }

    @ParameterizedTest
    @CsvSource({"0.33333334, 0.333333, true", "0.33333334, 0.333334, false", "NaN, 0, false"})
    void aFloatIsRoundedToSixDigits(float sent, float stored, boolean same) {
        assertThat(Rounding.couldStore(sent, stored)).isEqualTo(same);
    }

    @ParameterizedTest
    @CsvSource({"a, 'a  ', true", "a, 'a b', false", "'a ', a, false"})
    void textIsPadded(String sent, String stored, boolean same) {
        assertThat(Rounding.couldStore(sent, stored)).isEqualTo(same);
    }
}
