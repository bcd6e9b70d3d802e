package dev.holdfast.lock.mysql.internal.named;

import dev.holdfast.lock.mysql.TestServer;

/** Tests rotating credentials on MySQL. */
class MySqlRotationIT extends RotationContract {
    MySqlRotationIT() {
        super(TestServer.shared(), "mysql");
    }
}
