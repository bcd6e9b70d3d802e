package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.LockBackend.Observed;
import dev.holdfast.lock.spi.TimeSource;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException.Code;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.data.Stat;

/** Reads the ensemble's configuration and versions, and checks the client's permissions. */
final class ZooKeeperProbe {
    private final CuratorClient client;
    private final SessionManager sessions;
    private final ZooKeeperSettings settings;
    private final SessionActivityCheck activity;
    private final ServerVersions versions;
    private final TimeSource time;

    ZooKeeperProbe(
            CuratorClient client,
            SessionManager sessions,
            ZooKeeperSettings settings,
            SessionActivityCheck activity,
            ServerVersions versions,
            TimeSource time) {
        this.client = client;
        this.sessions = sessions;
        this.settings = settings;
        this.activity = activity;
        this.versions = versions;
        this.time = time;
    }

    /** Returns the guarantees of the servers that the client is connected to now. */
    Observed probe() throws BackendException, InterruptedException {
        long deadline = time.nanoTime() + settings.operationTimeout();
        Session session = sessions.session(deadline);
        CompletableFuture<Response<Stat>> watch = session.watches().watchReconnects();
        Response<byte[]> config = sessions.await(session.config(), deadline, "getConfig");
        sessions.awaitStat(watch, deadline);
        if (!EnsembleIdentity.isDefinite(config)) {
            throw ZooKeeperErrors.failed(sessions.servers(), "getConfig", config.code());
        }
        sessions.ensemble().update(config);
        boolean replicated = !ZooKeeperGuarantees.isSingleServer(config);
        if (replicated && canSendCommands(session)) {
            versions.refresh(hosts());
        }
        boolean unverified = replicated && !activity.run(session, deadline);
        return ZooKeeperGuarantees.effective(
                config, countAddresses(config), versions.known(), session.timeout(), unverified);
    }

    /** Returns false for a shared Curator client with TLS, whose keys this provider does not have. */
    private boolean canSendCommands(Session session) {
        return settings.tls().isPresent()
                || !session.handle().getClientConfig().getBoolean(ZKClientConfig.SECURE_CLIENT);
    }

    private List<InetSocketAddress> hosts() {
        String connectString = client.curator().getZookeeperClient().getCurrentConnectionString();
        return new ConnectStringParser(connectString).getServerAddresses();
    }

    /**
     * Counts the distinct addresses that the client can connect to. Host names are not resolved, because DNS may drop
     * the name of a lost server, which would lower the guarantees during the very fault that they cover.
     */
    private int countAddresses(Response<byte[]> config) {
        long listed = hosts().stream()
                .map(address -> address.getHostString().toLowerCase(Locale.ROOT) + ":" + address.getPort())
                .distinct()
                .count();
        byte[] members = config.value();
        if (!settings.ensembleTracker() || members == null) {
            return (int) listed;
        }
        // The tracker switches to the members' client addresses, which follow a semicolon, shortly after connecting.
        long tracked = new String(members, StandardCharsets.UTF_8)
                .lines()
                .filter(line -> line.contains(";"))
                .count();
        return (int) (tracked > 0 ? tracked : listed);
    }

    /**
     * Fails at open, rather than at the first acquire, if the client may not create, read and delete znodes in the
     * namespace or its nearest existing ancestor. The test is a transaction that always fails, so it leaves nothing.
     */
    void requirePermissions(Session session, String root, long deadline) throws BackendException, InterruptedException {
        for (String path = root; ; path = path.substring(0, path.lastIndexOf('/'))) {
            String node = path + "/probe-" + session;
            List<Op> operations = List.of(
                    Op.create(node, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL),
                    Op.delete(node, -1),
                    Op.check(path.isEmpty() ? "/" : path, Integer.MAX_VALUE));
            Code code =
                    sessions.await(session.multi(operations), deadline, "multi").code();
            // The server checks the quota after the ACL. An operator must be able to free locks at the quota.
            if (code == Code.BADVERSION || code == Code.QUOTAEXCEEDED) {
                return;
            }
            if (code != Code.NONODE || path.isEmpty()) {
                throw ZooKeeperErrors.failed(sessions.servers(), "the permission check of " + path + "/", code);
            }
        }
    }
}
