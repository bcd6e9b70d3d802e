package dev.holdfast.examples;

import static dev.holdfast.examples.PausedHolder.BY_A;
import static dev.holdfast.examples.PausedHolder.STOCK;
import static dev.holdfast.examples.PausedHolderTest.assertFenced;
import static dev.holdfast.examples.PausedHolderTest.run;
import static org.assertj.core.api.Assertions.assertThat;

import com.mysql.cj.jdbc.MysqlDataSource;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.SqlServers;
import org.junit.jupiter.api.Test;

/** Runs the example with MySQL as both the database and the lock backend. */
class PausedHolderIT {
    @Test
    void onlyFencingPreventsTheLostUpdate() throws Exception {
        try (Node server = SqlServers.mysql("shop", "shop").start()) {
            String at = LockOptions.show(server.published()) + "/shop";
            MysqlDataSource database = new MysqlDataSource();
            database.setUrl("jdbc:mysql://" + at + "?sslMode=DISABLED&allowPublicKeyRetrieval=true");
            database.setUser("root");
            database.setPassword("shop");
            String uri = "mysql://root:shop@" + at;
            assertFenced(run(uri, database, Inventory.fenced(database)));
            assertFenced(run(uri, database, Inventory.guarded(database)));
            assertThat(run(uri, database, Inventory.unfenced(database)).stock()).isEqualTo(STOCK - BY_A);
        }
    }
}
