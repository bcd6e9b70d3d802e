package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.TestServer;

/** Tests batches on MySQL with Connector/J. */
class MySqlBatchIT extends BatchContract {
    MySqlBatchIT() throws Exception {
        super(TestServer.shared(), address -> TestServer.dataSource(address, "&allowMultiQueries=true"));
    }
}
