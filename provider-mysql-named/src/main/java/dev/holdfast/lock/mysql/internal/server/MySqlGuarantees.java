package dev.holdfast.lock.mysql.internal.server;

import dev.holdfast.lock.Fairness;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.HoldModel;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.Option;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Reentrancy;
import dev.holdfast.lock.Scope;
import dev.holdfast.lock.Waiting;
import dev.holdfast.lock.mysql.internal.server.MySqlSettings.Assumption;
import dev.holdfast.lock.mysql.internal.server.ReplicationProbe.Upstream;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Derives from a {@link MySqlProbe} whether a server may be used for locks, and which guarantees hold on it. */
public final class MySqlGuarantees {
    /** The guarantees of named locks on a fully suitable server. */
    public static final LockGuarantees NAMED_LOCKS = LockGuarantees.builder()
            .scope(Scope.SERVER)
            .exclusion(
                    Fault.CLIENT_CRASH,
                    Fault.CLIENT_PAUSE,
                    Fault.CLIENT_PARTITION,
                    Fault.REPLY_LOST,
                    Fault.LATE_REQUEST,
                    Fault.CLOCK_JUMP)
            .tokenOrder(
                    Fault.CLIENT_CRASH,
                    Fault.CLIENT_PAUSE,
                    Fault.CLIENT_PARTITION,
                    Fault.CONNECTION_RESET,
                    Fault.REPLY_LOST,
                    Fault.LATE_REQUEST,
                    Fault.SERVER_RESTART,
                    Fault.POWER_LOSS,
                    Fault.CLOCK_JUMP)
            .progress(Fault.SERVER_RESTART)
            .impossible(Fault.NODE_LOSS, Fault.NODE_PARTITION, Fault.FAILOVER, Fault.MEMORY_PRESSURE)
            .fencing(Fencing.DURABLE)
            .hold(HoldModel.CONNECTION)
            .orphanBound(Duration.ofSeconds(30))
            .reentrancy(Reentrancy.PER_OWNER)
            .fairness(Fairness.NONE)
            .waiting(Waiting.NOTIFIED)
            .toleratedNodeLosses("none")
            .needs(
                    "fencing=counter",
                    "innodb_flush_log_at_trx_commit 1, or 3 if MariaDB has a binary log and recovers as a replica",
                    "sync_binlog 1, or no binary log",
                    "no replication to or from the server",
                    "a disk that keeps acknowledged writes")
            .build();

    /** The guarantees of the lease table. Its leases outlast connections, and expire by the server's wall clock. */
    public static final LockGuarantees LEASE_TABLE = NAMED_LOCKS.toBuilder()
            .exclusion(NAMED_LOCKS.tokenOrder().toArray(Fault[]::new))
            .without(Property.EXCLUSION, Fault.CLOCK_JUMP)
            .hold(HoldModel.LEASE)
            .waiting(Waiting.POLLED)
            .needs(NAMED_LOCKS.needs().stream()
                    .filter(need -> !need.startsWith("fencing="))
                    .toArray(String[]::new))
            .build();

    /** A restart of all nodes is absent, because the cluster may then start from a node that lacks commits. */
    private static final Fault[] SURVIVED_ON_GALERA = {
        Fault.CLIENT_CRASH,
        Fault.CLIENT_PAUSE,
        Fault.CLIENT_PARTITION,
        Fault.CONNECTION_RESET,
        Fault.REPLY_LOST,
        Fault.LATE_REQUEST,
        Fault.NODE_LOSS,
        Fault.NODE_PARTITION
    };

    /**
     * What earlier probes of this client have shown.
     *
     * @param replicaSeen whether a replica was connected
     * @param serverChanged whether the address has led to more than one writable server
     * @param serverReturned whether the address has led back to an earlier server
     */
    public record History(boolean replicaSeen, boolean serverChanged, boolean serverReturned) {}

    /**
     * The conclusions from a probe.
     *
     * @param observed the effective guarantees, with a reason for each claim that is lowered
     * @param mayLoseTokens whether tokens could be lost if every assumption were false, so that they follow the clock
     * @param lossless the state of replication on which a claim of token order under failover rests, if there is one
     */
    public record Assessment(Observed observed, boolean mayLoseTokens, Optional<SemiSync> lossless) {}

    static final String ONE_WRITER_REMEDY =
            "; if all clients always use the same server, set assume=" + Option.word(Assumption.ONE_WRITER);

    private final MySqlProbe probe;
    private final History history;
    private final MySqlSettings settings;
    private final LockGuarantees.Builder claims;
    /** Names the data that a server can lose. */
    private final String stored;

    private final List<String> reasons = new ArrayList<>();
    private final Set<Assumption> stated = EnumSet.noneOf(Assumption.class);
    private boolean mayLoseTokens;
    private boolean lossless;

    private MySqlGuarantees(MySqlProbe probe, History history, MySqlSettings settings) {
        this.probe = probe;
        this.history = history;
        this.settings = settings;
        this.claims = (settings.usesLeaseTable() ? LEASE_TABLE : NAMED_LOCKS)
                .toBuilder().needs();
        this.stored = settings.usesLeaseTable() ? "leases and tokens" : "tokens";
    }

    /** Returns the reasons to refuse the server, each with its remedy; empty if the server may grant locks. */
    public static List<String> problems(MySqlProbe probe, MySqlSettings settings) {
        List<String> problems = new ArrayList<>();
        String lock = settings.usesLeaseTable() ? "a lease" : "a named lock";
        String local = ", and " + lock + " excludes only clients of the same server; ";
        if (probe.isReadOnly()) {
            problems.add("the server is read-only" + local + "connect to the primary");
        }
        if (probe.routing() == JdbcRouting.LOAD_BALANCED && !sharesLeases(probe, settings)) {
            problems.add("the JDBC URL balances connections over several hosts" + local
                    + "give the locks a data source whose URL names only the primary");
        }
        if (!settings.assumes(Assumption.ONE_WRITER)) {
            String remedy = MySqlProbe.isGalera(probe.variables()) && !settings.usesLeaseTable()
                    ? "move to the lease table, as docs/migration.md describes"
                    : "connect to a single primary";
            otherWriters(probe, settings).ifPresent(cause -> problems.add(cause + local + remedy + ONE_WRITER_REMEDY));
        }
        if (settings.fencing() && probe.schema().isEmpty()) {
            problems.add("there is no schema for Holdfast's tables; select one in the data source");
        }
        return problems;
    }

    /** Returns whether clients on different nodes exclude each other, as they do with the lease table on Galera. */
    private static boolean sharesLeases(MySqlProbe probe, MySqlSettings settings) {
        return settings.usesLeaseTable() && MySqlProbe.isGalera(probe.variables());
    }

    /** Describes a setup in which other clients are likely to lock on another writable server. */
    private static Optional<String> otherWriters(MySqlProbe probe, MySqlSettings settings) {
        ReplicationProbe replication = probe.replication();
        // A replica with replicas of its own may be the active half of a source-source pair, and one that has
        // stopped replicating may have been promoted, so neither is refused.
        if (replication.upstream() == Upstream.RUNNING && replication.replicas() == 0 && !probe.isReadOnly()) {
            return Optional.of("the server is a writable replica");
        }
        if (sharesLeases(probe, settings)) {
            return Optional.empty();
        }
        if (probe.routing() == JdbcRouting.FAILOVER) {
            return Optional.of("the JDBC URL lets each client fail over to another host by itself");
        }
        return probe.multiWriterCluster().map(cluster -> "the server is a member of " + cluster);
    }

    public static Assessment assess(MySqlProbe probe, History history, MySqlSettings settings) {
        return new MySqlGuarantees(probe, history, settings).assess();
    }

    private Assessment assess() {
        reasons.add(probe.dialect().product() + " " + probe.variable("version")
                + (probe.schema().isEmpty() ? "" : ", schema " + probe.schema()));
        List<String> problems = problems(probe, settings);
        reasons.addAll(problems);
        if (sharesLeases(probe, settings)) {
            return assessGalera();
        }
        // A read-only server has no leases and grants none, so it breaks no claim. Lowering the claims would make a
        // client with requirements fail at once, when it should wait for the server to become writable.
        if (problems.size() == (probe.isReadOnly() ? 1 : 0)) {
            checkSingleWriter();
        } else {
            claims.fencing(Fencing.ORDERED).exclusion().tokenOrder().progress();
        }
        if (settings.fencing()) {
            checkDurability();
        } else {
            claims.fencing(Fencing.NONE).tokenOrder();
            reasons.add("fencing is none: grants have no tokens; set fencing=counter");
        }
        if (settings.assumes(Assumption.LOSSLESS_FAILOVER)) {
            checkLosslessFailover();
        } else {
            checkFailover();
        }
        if (probe.replication().copied()) {
            mayLoseTokens = true;
            reasons.add(Observed.ASSUMED + "no backup, and no reader of the binary log, replaces this server");
        }
        for (Assumption assumption : EnumSet.allOf(Assumption.class)) {
            if (settings.assumes(assumption) && !stated.contains(assumption)) {
                assume(assumption, "");
            }
        }
        if (mayLoseTokens && settings.fencing() && settings.tokens() == MySqlSettings.Tokens.CLOCK) {
            reasons.add("tokens follow the server's clock, so that they keep rising if the latest ones are lost");
        }
        Observed observed = Observed.of(claims, reasons);
        return new Assessment(
                observed,
                mayLoseTokens || observed.effective().fencing() != Fencing.DURABLE,
                lossless ? Optional.of(probe.semiSync()) : Optional.empty());
    }

    private Assessment assessGalera() {
        claims.impossible(Fault.MEMORY_PRESSURE)
                .exclusion(SURVIVED_ON_GALERA)
                .tokenOrder(SURVIVED_ON_GALERA)
                .progress();
        reasons.add("the server is a Galera node: leases and tokens survive the loss of a minority, but a cluster that"
                + " restarts as a whole can lack the latest ones");
        reasons.add(Observed.ASSUMED + "the nodes' clocks agree: a node that is ahead ends leases early");
        reasons.add(Observed.ASSUMED + "no minority is made writable, as by pc.bootstrap or pc.ignore_sb");
        reasons.add(Observed.ASSUMED + "no replication filter omits the lease tables, as binlog-do-db can");
        checkSingleWriter();
        return new Assessment(Observed.of(claims, reasons), true, Optional.empty());
    }

    /** States an assumption, with the evidence against it if there is any. */
    private void assume(Assumption assumption, String evidence) {
        stated.add(assumption);
        reasons.add(Observed.ASSUMED + assumption.statement() + (evidence.isEmpty() ? "" : ", although " + evidence)
                + " (assume=" + Option.word(assumption) + ")");
    }

    private boolean isReplica() {
        return Set.of(Upstream.RUNNING, Upstream.CONFIGURED)
                .contains(probe.replication().upstream());
    }

    private void checkSingleWriter() {
        // Where failovers are expected, so is a return to an earlier server.
        boolean alternates = history.serverReturned() && !settings.assumes(Assumption.LOSSLESS_FAILOVER);
        Optional<String> evidence = otherWriters(probe, settings)
                .or(() -> when(isReplica(), "the server is writable and has a replication source"))
                .or(() -> when(probe.routing() == JdbcRouting.REPLICATION, "the JDBC URL may have several sources"))
                .or(() -> when(alternates, "the address alternates between writable servers"));
        if (evidence.isEmpty()) {
            return;
        }
        if (settings.assumes(Assumption.ONE_WRITER)) {
            assume(Assumption.ONE_WRITER, evidence.get());
        } else {
            claims.fencing(Fencing.ORDERED).exclusion().tokenOrder();
            reasons.add(evidence.get() + ": clients of another server can hold the same lock" + ONE_WRITER_REMEDY);
        }
    }

    private void checkDurability() {
        String flush = probe.variable("innodb_flush_log_at_trx_commit");
        String setting = "innodb_flush_log_at_trx_commit is " + flush;
        Optional<String> replicaRecovery = probe.replicaRecovery().filter(unused -> probe.isOn("log_bin"));
        String remedy = "; set innodb_flush_log_at_trx_commit " + (replicaRecovery.isPresent() ? 3 : 1);
        if (flush.equals("2")) {
            notSynced(setting, "a power loss can lose the latest " + stored + remedy);
        } else if (!flush.equals("1") && !flush.equals("3")) { // MariaDB's 3 syncs even more often than 1
            mayLoseTokens = true;
            losesCommits(Fault.SERVER_RESTART, Fault.POWER_LOSS);
            reasons.add(setting + ": a server crash can lose the latest " + stored + remedy);
        } else if (flush.equals("1") && replicaRecovery.isPresent()) {
            // With 1, InnoDB writes only the prepared transaction before the response, and leaves the commit to the
            // binary log. With 2 and 3, it writes the commit too.
            mayLoseTokens = true;
            losesCommits(Fault.SERVER_RESTART, Fault.POWER_LOSS);
            reasons.add(replicaRecovery.get() + ": after a crash, recovery rolls back the latest " + stored + remedy);
        } else if (probe.isOn("log_bin") && !probe.variable("sync_binlog").equals("1")) {
            notSynced(
                    "sync_binlog is " + probe.variable("sync_binlog"),
                    "after a power loss, recovery rolls back " + stored + " that are missing from the binary log; set"
                            + " sync_binlog 1");
        } else {
            reasons.add(setting + ": " + stored + " survive a crash of the server");
        }
    }

    private void losesCommits(Fault... faults) {
        claims.without(Property.EXCLUSION, faults).without(Property.TOKEN_ORDER, faults);
    }

    /** Handles a setting with which each commit is written to the operating system, but not synced. */
    private void notSynced(String setting, String consequence) {
        mayLoseTokens = true;
        if (settings.assumes(Assumption.DURABLE_STORAGE)) {
            assume(Assumption.DURABLE_STORAGE, setting);
        } else {
            losesCommits(Fault.POWER_LOSS);
            reasons.add(setting + ": " + consequence + ", or assume=" + Option.word(Assumption.DURABLE_STORAGE)
                    + " if the storage needs no sync");
        }
    }

    private void checkFailover() {
        Optional<String> evidence = failoverEvidence();
        mayLoseTokens |= evidence.isPresent() || history.serverChanged();
        String ifLossless = settings.usesLeaseTable()
                ? "let a replica catch up before you promote it"
                : "if failovers lose no commit, set assume=" + Option.word(Assumption.LOSSLESS_FAILOVER);
        if (history.serverChanged()) {
            // A takeover that has happened refutes the assumption that none does.
            allowFailover("the address has led to another server (" + MySqlErrors.IDENTITY_CHANGED + ")", ifLossless);
        } else if (evidence.isEmpty()) {
            if (probe.isOn("log_bin")) {
                reasons.add(Observed.ASSUMED + "no replica is temporarily disconnected");
            }
        } else if (settings.assumes(Assumption.NO_FAILOVER)) {
            assume(Assumption.NO_FAILOVER, evidence.get());
        } else {
            allowFailover(
                    evidence.get(),
                    "if none ever takes over, set assume=" + Option.word(Assumption.NO_FAILOVER) + "; " + ifLossless);
        }
    }

    /** Ignores what this client has seen earlier, so that running and new clients agree after a failover. */
    private void checkLosslessFailover() {
        mayLoseTokens = true;
        Optional<String> obstacle = SemiSync.obstacle(probe);
        if (obstacle.isPresent()) {
            allowFailover("failover is expected, but lossless replication is not verified", obstacle.get());
            return;
        }
        claims.impossible(Fault.NODE_LOSS, Fault.NODE_PARTITION, Fault.MEMORY_PRESSURE);
        List<Fault> survived = new ArrayList<>(claims.build().tokenOrder());
        // Token order may have been withdrawn altogether.
        lossless = !survived.isEmpty();
        if (lossless) {
            survived.add(Fault.FAILOVER);
            claims.tokenOrder(survived.toArray(Fault[]::new));
            reasons.add("a semisynchronous replica acknowledges every token: a server that takes over has the tokens,"
                    + " but no locks");
        }
    }

    private void allowFailover(String evidence, String remedy) {
        claims.impossible(Fault.NODE_LOSS, Fault.NODE_PARTITION, Fault.MEMORY_PRESSURE);
        if (settings.usesLeaseTable()) {
            reasons.add(evidence + ": a server that takes over may lack the latest leases and tokens; " + remedy);
            return;
        }
        // The statement that increments the counter requires the named lock, so replaying its text changes nothing.
        String tokens = probe.variable("binlog_format").equalsIgnoreCase("STATEMENT")
                ? "no tokens, because binlog_format is STATEMENT"
                : "may lack the latest tokens";
        reasons.add(evidence + ": a server that takes over has no locks and " + tokens + "; " + remedy);
    }

    /** Returns the first sign that another server could take over, or the reason why that cannot be ruled out. */
    private Optional<String> failoverEvidence() {
        ReplicationProbe replication = probe.replication();
        int replicas = replication.replicas();
        boolean semiSync = probe.isOn("rpl_semi_sync_master_enabled") || probe.isOn("rpl_semi_sync_source_enabled");
        String monitor = probe.dialect() == MySqlDialect.MARIADB ? "REPLICA MONITOR" : "REPLICATION CLIENT";
        return Stream.of(
                        when(probe.isAurora(), "the server is an Amazon Aurora instance"),
                        when(probe.isClusterMember(), "the server is a member of a cluster"),
                        when(probe.routing() != JdbcRouting.SINGLE_HOST, "the JDBC URL names several hosts"),
                        when(isReplica(), "the server has a replication source"),
                        when(replicas > 0, "the server has " + replicas + (replicas == 1 ? " replica" : " replicas")),
                        when(replication.hadReplica() || history.replicaSeen(), "a replica was connected earlier"),
                        when(replication.wasReplica(), "the server has been a replica since it started"),
                        when(semiSync, "semisynchronous replication is enabled"),
                        when(
                                replicas == ReplicationProbe.UNKNOWN,
                                "the user may not list replicas (grant SELECT on an enabled performance_schema.threads)"),
                        when(
                                replication.upstream() == Upstream.UNKNOWN,
                                "the user may not see whether the server is a replica (grant " + monitor + ")"))
                .flatMap(Optional::stream)
                .findFirst();
    }

    private static Optional<String> when(boolean condition, String evidence) {
        return condition ? Optional.of(evidence) : Optional.empty();
    }
}
