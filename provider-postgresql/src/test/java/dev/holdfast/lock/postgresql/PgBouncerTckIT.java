package dev.holdfast.lock.postgresql;

import dev.holdfast.lock.tck.Harness;
import dev.holdfast.lock.tck.LockProviderTck;
import org.junit.jupiter.api.Tag;

/** Runs the TCK through PgBouncer in transaction mode, without its support for prepared statements. */
@Tag("full")
@Tag("variant")
class PgBouncerTckIT extends LockProviderTck {
    @Override
    protected Harness harness() {
        return PostgresHarness.throughPgBouncer();
    }
}
