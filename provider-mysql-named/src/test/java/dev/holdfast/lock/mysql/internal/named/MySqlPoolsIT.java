package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.TestServer;
import java.sql.SQLException;

class MySqlPoolsIT extends PoolContract {
    MySqlPoolsIT() throws SQLException {
        super(TestServer.shared(), "REPLICATION CLIENT");
    }
}
