package dev.holdfast.lock.mysql;

import java.sql.SQLException;

class MySqlPoolsIT extends PoolContract {
    MySqlPoolsIT() throws SQLException {
        super(TestServer.shared(), "REPLICATION CLIENT");
    }
}
