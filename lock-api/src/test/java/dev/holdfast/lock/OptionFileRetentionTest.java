package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.internal.OptionFile;
import dev.holdfast.lock.internal.OptionFiles;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend;
import dev.holdfast.lock.spi.TimeSource;
import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Checks that the engine keeps an option's file, which may contain a key, only while the client is opening. */
@Timeout(120)
class OptionFileRetentionTest extends VirtualTimeTestBase {
    private volatile WeakReference<OptionFile> file = new WeakReference<>(null);

    @Test
    void anOpenClientLeavesTheFileToItsBackend() throws Exception {
        timed(() -> {
            try (LockClient client = openLazily(providerThatNamesAFile())) {
                client.acquire(X).close();
                assertThat(isRetainedBy(client)).isFalse();
            }
        });
    }

    @Test
    void aClientThatNeverConnectsKeepsTheFileUntilItCloses() throws Exception {
        timed(() -> {
            ScriptedProvider provider = providerThatNamesAFile();
            provider.openFailure = new BackendException(BackendException.Kind.UNAVAILABLE, "it is down", null);
            LockClient client = openLazily(provider);
            assertThatThrownBy(() -> client.tryAcquire(X)).isInstanceOf(LockUnavailableException.class);
            assertThat(isRetainedBy(client)).isTrue();

            client.close();
            assertThat(isRetainedBy(client)).isFalse();
        });
    }

    private ScriptedProvider providerThatNamesAFile() {
        return new ScriptedProvider(link) {
            @Override
            public LockBackend open(LockOptions options, TimeSource clock) throws BackendException {
                file = new WeakReference<>(OptionFiles.named("key.pem"));
                return super.open(options, clock);
            }
        };
    }

    private LockClient openLazily(ScriptedProvider provider) {
        return LockClient.open(provider, LockOptions.parse("memory:?connect=lazy"), time);
    }

    private boolean isRetainedBy(LockClient client) {
        try {
            for (int i = 0; i < 10 && file.get() != null; i++) {
                System.gc();
            }
            return file.get() != null;
        } finally {
            Reference.reachabilityFence(client);
        }
    }
}
