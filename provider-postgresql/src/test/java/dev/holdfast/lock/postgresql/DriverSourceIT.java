package dev.holdfast.lock.postgresql;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.testing.Wait;
import java.sql.Connection;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.postgresql.PGConnection;

/** Tests the check of idle connections. */
class DriverSourceIT extends SchemaPerTest {
    @Test
    void idleConnectionThatTheServerHasClosedIsReplaced() throws Exception {
        SkippingTime time = new SkippingTime();
        LockOptions options = server.options().build();
        DriverSource source = DriverSource.read(options, options.reader(new PostgresLockProvider().options()), time)
                .get();
        closeLater(source::close);
        Connection dead = source.borrow();
        server.run(
                "SELECT pg_terminate_backend(" + dead.unwrap(PGConnection.class).getBackendPID() + ", 20000)");

        // The server's last message may still be on its way.
        Wait.until("a borrower gets another connection", () -> {
            source.giveBack(dead, false);
            time.skip(Duration.ofSeconds(1));
            Connection next = source.borrow();
            closeLater(next);
            return !next.equals(dead);
        });
        assertThat(dead.isClosed()).isTrue();
    }
}
