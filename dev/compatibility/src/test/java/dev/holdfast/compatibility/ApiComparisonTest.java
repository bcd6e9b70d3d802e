package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Shows that the compatibility gate detects each kind of incompatible change. */
class ApiComparisonTest {
    private static final String RELEASED = """
            public final enum a.Fault
                public static final a.Fault CRASH
            public abstract interface a.Hold extends java.lang.AutoCloseable
                public abstract long token()
                public default void check() throws a.Failure
            sealed public abstract interface a.Result
            public class a.Failure<T> extends java.lang.Exception
                public a.Failure(int)
            """;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            enum a.Fault                       | enum a.Other                    | a.Fault was removed
            long token()                       | int token()                     | removed or changed
            check() throws a.Failure           | check()                         | removed or changed
            public a.Failure(int)              | protected a.Failure(int)        | removed or changed
            default void check                 | abstract void check             | new abstract method
            public class a.Failure             | public final class a.Failure    | declaration changed
            a.Failure<T>                       | a.Failure<T, U>                 | declaration changed
            extends java.lang.AutoCloseable    | extends java.lang.Runnable      | supertypes changed
            a.Fault CRASH                      | a.Fault CRASH;    public static final a.Fault NEW | new enum constant
            long token()                       | long token();    public abstract void more()     | new abstract method
            interface a.Result                 | interface a.Result;public record a.New implements a.Result | sealed
            """)
    void detects(String before, String after, String problem) {
        String current = RELEASED.replace(before, after.replace(';', '\n'));
        assertThat(ApiComparison.incompatibilities(RELEASED, current)).anyMatch(line -> line.contains(problem));
    }

    @Test
    void acceptsAdditions() {
        String current =
                RELEASED.replace("abstract long token()", "default long token()\n    public default void more()")
                                .replace("java.lang.Exception", "java.lang.Exception implements java.lang.Cloneable")
                        + "public abstract interface a.New\n    public abstract void run()\n";
        assertThat(ApiComparison.incompatibilities(RELEASED, current)).isEmpty();
    }
}
