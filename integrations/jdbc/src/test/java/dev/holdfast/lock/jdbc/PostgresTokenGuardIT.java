package dev.holdfast.lock.jdbc;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.testing.SqlServers;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Tests the guard on a database that stores unquoted names in lower case and does not convert parameter types. */
class PostgresTokenGuardIT extends TokenGuardContract {
    private static final Node SERVER = SqlServers.postgres("s3cret");

    PostgresTokenGuardIT() {
        super(dataSource());
    }

    @AfterAll
    static void stop() {
        SERVER.close();
    }

    private static DataSource dataSource() {
        return new DriverManagerDataSource(
                "jdbc:postgresql://" + LockOptions.show(SERVER.published()) + "/postgres", "postgres", "s3cret");
    }

    @Test
    void updateThatATriggerCancelsAfterAClaimFails() {
        guard.claim(5, "a", "42");
        jdbc.execute("CREATE OR REPLACE FUNCTION cancel() RETURNS trigger LANGUAGE plpgsql"
                + " AS 'BEGIN RETURN NULL; END'");
        jdbc.execute("CREATE TRIGGER frozen BEFORE UPDATE ON inventory FOR EACH ROW EXECUTE FUNCTION cancel()");
        assertThatThrownBy(() -> guard.update(5, "a", "42", "stock = 99"))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("ignores the update");
        // The row has the token, which is all that a claim asks for.
        guard.claim(5, "a", "42");
    }

    @Test
    void updateThatTheDatabaseIgnoresFails() {
        jdbc.execute("CREATE RULE frozen AS ON UPDATE TO inventory DO INSTEAD NOTHING");
        assertThatThrownBy(() -> guard.claim(5, "a", "42"))
                .isInstanceOf(IllegalStateException.class)
                .hasMessageContaining("ignores the update");
    }
}
