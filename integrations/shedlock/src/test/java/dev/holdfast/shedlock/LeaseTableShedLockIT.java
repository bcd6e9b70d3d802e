package dev.holdfast.shedlock;

import dev.holdfast.lock.tck.nodes.Node;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;

/** Runs ShedLock's suites on the lease table of a real MySQL server. */
@Tag("full")
class LeaseTableShedLockIT extends ShedLockContract {
    @AutoClose
    private static Node server;

    @BeforeAll
    static void start() {
        server = MySql.start("--skip-log-bin");
    }

    @Override
    String uri() {
        return MySql.leaseTable(server.address());
    }
}
