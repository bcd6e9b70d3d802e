package dev.holdfast.spring;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.SqlServers;
import org.junit.jupiter.api.AutoClose;
import org.springframework.transaction.TransactionDefinition;

class R2dbcMySqlIT extends R2dbcContract {
    @AutoClose
    private static final Node SERVER = SqlServers.mysql("test", "shop");

    R2dbcMySqlIT() {
        super(
                "r2dbc:mysql://root:test@" + LockOptions.show(SERVER.published()) + "/shop",
                TransactionDefinition.ISOLATION_DEFAULT);
    }
}
