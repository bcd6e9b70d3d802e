package dev.holdfast.lock.mysql.internal.server;

import dev.holdfast.lock.mysql.internal.server.MySqlSettings.Assumption;
import dev.holdfast.lock.mysql.internal.server.ReplicationProbe.Upstream;
import java.util.concurrent.atomic.AtomicBoolean;

/** Warns a client, once, that {@link MySqlGuarantees} accepts its server only while a replica is connected. */
public final class ReplicationPairWarning {
    /** The command-line tool prints the warnings of this logger. */
    private static final System.Logger LOG = System.getLogger("dev.holdfast.lock.options");

    private final AtomicBoolean warned = new AtomicBoolean();

    public void check(MySqlProbe probe, MySqlSettings settings) {
        if (probe.replication().upstream() == Upstream.RUNNING
                && probe.replication().replicas() > 0
                && !probe.isReadOnly()
                && !settings.assumes(Assumption.ONE_WRITER)
                && !warned.getAndSet(true)) {
            LOG.log(
                    System.Logger.Level.WARNING,
                    "The server at " + settings.server() + " is both a replica and a source, as when two servers"
                            + " replicate from each other. If its last replica stops, this client can refuse the server"
                            + " as a writable replica and lose all leases" + MySqlGuarantees.ONE_WRITER_REMEDY);
        }
    }
}
