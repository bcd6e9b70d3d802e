package dev.holdfast.lock.internal.engine.upkeep;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockRefusedException;
import dev.holdfast.lock.internal.memory.MemoryLockProvider;
import dev.holdfast.lock.spi.LockBackend;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class TokenValidatorTest {
    private static TokenValidator validator(boolean counterPerName) {
        LockBackend.Observed observed = new LockBackend.Observed(new MemoryLockProvider().declared(), List.of());
        return new TokenValidator((LockBackend) Proxy.newProxyInstance(
                LockBackend.class.getClassLoader(),
                new Class<?>[] {LockBackend.class},
                (proxy, method, args) -> switch (method.getName()) {
                    case "observed" -> observed;
                    case "tokenSeries" -> 0;
                    case "tokenCounterPerName" -> counterPerName;
                    default -> throw new UnsupportedOperationException(method.getName());
                }));
    }

    private static void grant(TokenValidator tokens, String name, long token) {
        tokens.validate(name, OptionalLong.of(token), tokens.highestSeen(name));
    }

    @Test
    void countersPerNameAreComparedSeparately() {
        TokenValidator tokens = validator(true);
        grant(tokens, "x", 5);
        grant(tokens, "y", 1);
        assertThatThrownBy(() -> grant(tokens, "x", 5))
                .isInstanceOf(LockRefusedException.class)
                .hasMessageContaining("the server lost data")
                .hasMessageNotContaining("tokenCounterPerName");
    }

    @Test
    void onlyTheMostRecentlyUsedNamesAreRemembered() {
        TokenValidator tokens = validator(true);
        grant(tokens, "idle", 5);
        for (int i = 1; i <= TokenValidator.REMEMBERED_NAMES; i++) {
            grant(tokens, "busy", i);
            grant(tokens, "lock " + i, 1);
        }
        assertThat(tokens.highestSeen("busy")).isEqualTo(TokenValidator.REMEMBERED_NAMES);
        assertThat(tokens.highestSeen("idle")).isZero();
    }

    @Test
    void refusalBecauseOfAnotherLockMentionsCountersPerName() {
        TokenValidator tokens = validator(false);
        grant(tokens, "x", 5);
        assertThatThrownBy(() -> grant(tokens, "y", 1)).hasMessageContaining("tokenCounterPerName");
    }
}
