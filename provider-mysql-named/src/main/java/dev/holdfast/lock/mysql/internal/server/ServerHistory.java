package dev.holdfast.lock.mysql.internal.server;

import java.util.HashSet;
import java.util.Set;

/** Remembers the servers and replicas that a client's probes have found. This class is not thread-safe. */
public final class ServerHistory {
    private final Set<String> servers = new HashSet<>();
    private boolean returned;
    private boolean replicaSeen;

    /**
     * Records a probe, and returns the history that includes it.
     *
     * @param moved whether the previous probe found another server
     */
    public MySqlGuarantees.History add(String server, boolean moved, MySqlProbe probe) {
        returned |= !servers.add(server) && moved;
        replicaSeen |= probe.replication().replicas() > 0;
        return new MySqlGuarantees.History(replicaSeen, servers.size() > 1, returned);
    }
}
