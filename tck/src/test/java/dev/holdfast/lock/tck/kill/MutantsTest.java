package dev.holdfast.lock.tck.kill;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Detects a change to lock-api that breaks a mutant, without the long run of {@link KillMatrixIT}. */
@Tag("slow")
class MutantsTest {
    @Test
    void everyMutantAppliesToItsSourceFileAndCompiles(@TempDir Path directory) {
        assertThat(Mutant.all()).isNotEmpty();
        assertAll(Mutant.all().stream().map(mutant -> () -> mutant.apply(directory)));
    }
}
