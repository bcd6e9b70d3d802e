package dev.holdfast.lock.testing.docker;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.RegisterExtension;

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
            assertFalse(skips(true));
            assertTrue(skips(false));
        } finally {
            System.setErr(original);
        }
        assertTrue(
                printed.toString(StandardCharsets.UTF_8).startsWith("NOT TESTED: SkipWithoutDockerTest needs Docker"));
    }

    private boolean skips(boolean dockerAnswers) {
        return new SkipWithoutDocker(() -> dockerAnswers)
                .evaluateExecutionCondition(testClass)
                .isDisabled();
    }
}
