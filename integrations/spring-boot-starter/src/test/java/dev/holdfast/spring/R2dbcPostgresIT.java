package dev.holdfast.spring;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.SqlServers;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.springframework.transaction.TransactionDefinition;

@Tag("full")
class R2dbcPostgresIT extends R2dbcContract {
    @AutoClose
    private static final Node SERVER = SqlServers.postgres("test");

    R2dbcPostgresIT() {
        super(
                "r2dbc:postgresql://postgres:test@" + LockOptions.show(SERVER.published()) + "/postgres",
                TransactionDefinition.ISOLATION_REPEATABLE_READ);
    }
}
