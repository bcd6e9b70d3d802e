package dev.holdfast.lock.testing.docker;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.opentest4j.TestAbortedException;

class SkipWithoutDockerTest {
    private ExtensionContext testClass;

    @RegisterExtension
    final BeforeEachCallback capture =
            context -> testClass = context.getParent().orElseThrow();

    @Test
    void skipsAClassOnlyWithoutDockerAndPrintsTheReason() {
        PrintStream original = System.err;
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        System.setErr(new PrintStream(printed, true, StandardCharsets.UTF_8));
        try {
            assertDoesNotThrow(() -> new SkipWithoutDocker(() -> true).beforeAll(testClass));
            assertThrows(TestAbortedException.class, () -> new SkipWithoutDocker(() -> false).beforeAll(testClass));
        } finally {
            System.setErr(original);
        }
        assertTrue(
                printed.toString(StandardCharsets.UTF_8).startsWith("NOT TESTED: SkipWithoutDockerTest needs Docker"));
    }
}
