package dev.holdfast.lock.mysql.internal.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.Fencing;
import dev.holdfast.lock.GuaranteeTable;
import dev.holdfast.lock.LockGuarantees;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.Property;
import dev.holdfast.lock.Safety;
import dev.holdfast.lock.mysql.MySqlLockProvider;
import dev.holdfast.lock.mysql.internal.server.MySqlGuarantees.History;
import dev.holdfast.lock.mysql.internal.server.ReplicationProbe.Upstream;
import dev.holdfast.lock.spi.LockBackend.Observed;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the guarantees and refusals that follow from a probe. */
class MySqlGuaranteesTest {
    private static final History NO_HISTORY = new History(false, false, false);
    private static final Map<String, String> DURABLE = Map.of(
            "version", "8.4.3",
            "read_only", "OFF",
            "super_read_only", "OFF",
            "innodb_flush_log_at_trx_commit", "1",
            "sync_binlog", "1",
            "log_bin", "ON");

    /** Selects named locks, unless the query states a mode. */
    private static MySqlSettings settings(String query) {
        LockOptions options = LockOptions.parse("mysql://app:secret@db/locks" + query);
        String mode = options.option("lease-table").orElse("false");
        return MySqlSettings.read(
                options.toBuilder().option("lease-table", mode).build());
    }

    /** Returns the probe of a standalone server, with variables given as alternating names and values. */
    private static MySqlProbe probe(String... overrides) {
        return probe(Upstream.NONE, 0, overrides);
    }

    private static MySqlProbe probe(Upstream upstream, int replicas, String... overrides) {
        Map<String, String> variables = new TreeMap<>(DURABLE);
        for (int i = 0; i < overrides.length; i += 2) {
            variables.put(overrides[i], overrides[i + 1]);
        }
        return new MySqlProbe(
                variables,
                "locks",
                new ReplicationProbe(upstream, replicas, false, false, false, false),
                new SemiSync(true, true, 0),
                JdbcRouting.SINGLE_HOST);
    }

    private static Observed evaluate(MySqlProbe probe, String query) {
        return MySqlGuarantees.assess(probe, NO_HISTORY, settings(query)).observed();
    }

    private static Safety safety(MySqlProbe probe, String query) {
        return evaluate(probe, query).effective().safety();
    }

    @Test
    void durableStandaloneServerGivesCorrectness() {
        assertThat(safety(probe(), "")).isEqualTo(Safety.CORRECTNESS);
        assertThat(evaluate(probe(), "").effective().needs()).isEmpty();
    }

    @Test
    void unsyncedBinaryLogLosesTokensInAPowerLoss() {
        Observed observed = evaluate(probe("sync_binlog", "0"), "");
        assertThat(observed.effective().tokenOrder())
                .doesNotContain(Fault.POWER_LOSS)
                .contains(Fault.SERVER_RESTART);
        assertThat(observed.reasons()).anyMatch(reason -> reason.contains("set sync_binlog 1"));
        assertThat(safety(probe("sync_binlog", "0", "log_bin", "OFF"), "")).isEqualTo(Safety.CORRECTNESS);
    }

    /** Returns the probe of a MariaDB server that was started with {@code init-rpl-role=SLAVE}. */
    private static MySqlProbe withReplicaRole(String... overrides) {
        Map<String, String> variables = new TreeMap<>(probe(overrides).variables());
        variables.put("version", "10.11.18-MariaDB-log");
        return new MySqlProbe(
                variables,
                "locks",
                new ReplicationProbe(Upstream.NONE, 0, false, false, false, true),
                SemiSync.UNKNOWN,
                JdbcRouting.SINGLE_HOST);
    }

    private static void assertRecoveryLosesCommits(MySqlProbe probe, String cause) {
        for (String query : List.of("", "?lease-table=true", "?lease-table=true&assume=durable-storage")) {
            MySqlGuarantees.Assessment assessment = MySqlGuarantees.assess(probe, NO_HISTORY, settings(query));
            LockGuarantees offered = assessment.observed().effective();
            assertThat(offered.exclusion()).doesNotContain(Fault.SERVER_RESTART, Fault.POWER_LOSS);
            assertThat(offered.tokenOrder()).doesNotContain(Fault.SERVER_RESTART, Fault.POWER_LOSS);
            assertThat(assessment.mayLoseTokens()).isTrue();
            assertThat(assessment.observed().reasons())
                    .anyMatch(reason -> reason.contains(cause) && reason.endsWith("innodb_flush_log_at_trx_commit 3"));
        }
    }

    @Test
    void replicaRoleLosesCommitsThatOnlyTheBinaryLogHas() {
        String flush = "innodb_flush_log_at_trx_commit";
        assertRecoveryLosesCommits(withReplicaRole(), "init-rpl-role is SLAVE");
        assertRecoveryLosesCommits(withReplicaRole("sync_binlog", "0"), "init-rpl-role is SLAVE");
        assertRecoveryLosesCommits(withReplicaRole(flush, "0"), flush + " is 0");
        assertThat(safety(withReplicaRole(flush, "3"), "")).isEqualTo(Safety.CORRECTNESS);
        assertThat(safety(withReplicaRole("log_bin", "OFF"), "")).isEqualTo(Safety.CORRECTNESS);
        assertThat(evaluate(withReplicaRole(flush, "2"), "").effective().tokenOrder())
                .contains(Fault.SERVER_RESTART)
                .doesNotContain(Fault.POWER_LOSS);
    }

    @ParameterizedTest
    @CsvSource({
        "10.11.8-MariaDB-log, true",
        "10.11.9-MariaDB-log, false",
        "10.11.18-MariaDB-log, false",
        "11.3.2-MariaDB, true",
        "11.4.2-MariaDB-ubu2404-log, true",
        "11.4.3-MariaDB, false",
        "11.4.10-MariaDB, false",
        "11.5.1-MariaDB, true",
        "11.8.2-MariaDB, false",
        "8.0.36, false"
    })
    void semisynchronousReplicaSettingActsAsTheRoleOnOlderMariaDb(String version, boolean affected) {
        String setting = "rpl_semi_sync_slave_enabled";
        assertThat(safety(probe("version", version, setting, "OFF"), "")).isEqualTo(Safety.CORRECTNESS);
        MySqlProbe probe = probe("version", version, setting, "ON");
        if (affected) {
            assertRecoveryLosesCommits(probe, setting + " is ON");
        } else {
            assertThat(safety(probe, "")).isEqualTo(Safety.CORRECTNESS);
        }
    }

    /** Clients that are already open see this when their server is reconfigured. */
    @Test
    void refusedWritableServerGuaranteesNothing() {
        for (String query : List.of("", "?fencing=none")) {
            LockGuarantees offered = evaluate(probe(Upstream.RUNNING, 0), query).effective();
            assertThat(offered.exclusion()).isEmpty();
            assertThat(offered.tokenOrder()).isEmpty();
            assertThat(offered.progress()).isEmpty();
            assertThat(offered.fencing()).isNotEqualTo(Fencing.DURABLE);
        }
    }

    @Test
    void readOnlyServerIsRefusedWithoutFailingRequirements() {
        for (String variable : List.of("read_only", "super_read_only", "innodb_read_only")) {
            MySqlProbe readOnly = probe(variable, "ON");
            assertThat(MySqlGuarantees.problems(readOnly, settings(""))).hasSize(1);
            assertThat(evaluate(readOnly, "").reasons()).anyMatch(reason -> reason.contains("read-only"));
            assertThat(safety(readOnly, "")).isEqualTo(Safety.CORRECTNESS);
        }
    }

    @Test
    void replicasOrMissingEvidenceMakeFailoverPossible() {
        for (MySqlProbe probe : List.of(
                probe(Upstream.NONE, ReplicationProbe.UNKNOWN),
                probe(Upstream.NONE, 1),
                probe(Upstream.NONE, 3),
                probe(Upstream.UNKNOWN, 0),
                probe("aurora_version", "3.05.2", "log_bin", "OFF"),
                probe("rpl_semi_sync_source_enabled", "ON"))) {
            Observed observed = evaluate(probe, "");
            assertThat(observed.effective().safety()).isEqualTo(Safety.EFFICIENCY);
            assertThat(observed.effective().fencing()).isEqualTo(Fencing.ORDERED);
            assertThat(observed.effective().impossible()).doesNotContain(Fault.FAILOVER);
            assertThat(observed.reasons()).anyMatch(reason -> reason.contains("assume=no-failover"));
            assertThat(safety(probe, "?assume=no-failover")).isEqualTo(Safety.CORRECTNESS);
            assertThat(evaluate(probe, "?assume=no-failover").assumptions()).isNotEmpty();
        }
        assertThat(evaluate(probe(Upstream.NONE, 1, "binlog_format", "STATEMENT"), "")
                        .reasons())
                .anyMatch(reason -> reason.contains("has no locks and no tokens"));
    }

    @Test
    void earlierEvidenceStillCounts() {
        Observed replicaLeft = MySqlGuarantees.assess(probe(), new History(true, false, false), settings(""))
                .observed();
        assertThat(replicaLeft.effective().safety()).isEqualTo(Safety.EFFICIENCY);
        Observed takenOver = MySqlGuarantees.assess(
                        probe(), new History(false, true, false), settings("?assume=no-failover"))
                .observed();
        assertThat(takenOver.effective().safety()).isEqualTo(Safety.EFFICIENCY);
    }

    @Test
    void everyAssumptionIsStatedEvenIfNothingContradictsIt() {
        for (String word : List.of("no-failover", "one-writer", "lossless-failover", "durable-storage")) {
            assertThat(evaluate(probe(), "?assume=" + word).assumptions())
                    .filteredOn(line -> line.contains("assume=" + word))
                    .hasSize(1);
        }
    }

    @ParameterizedTest
    @CsvSource({
        "sync_binlog, 1, CORRECTNESS",
        "sync_binlog, 0, EFFICIENCY",
        "log_bin, OFF, EFFICIENCY",
        "rpl_semi_sync_source_enabled, OFF, EFFICIENCY",
        "rpl_semi_sync_source_timeout, 10000, EFFICIENCY",
        "rpl_semi_sync_source_wait_no_replica, OFF, EFFICIENCY",
        "rpl_semi_sync_source_wait_point, AFTER_COMMIT, EFFICIENCY",
        "aurora_version, 3.05.2, EFFICIENCY",
        "group_replication_group_name, a-b-c, EFFICIENCY",
        "version, 10.11.6-MariaDB, EFFICIENCY"
    })
    void losslessFailoverNeedsEverySetting(String variable, String value, Safety expected) {
        MySqlProbe source = probe(
                Upstream.NONE,
                1,
                "rpl_semi_sync_source_enabled",
                "ON",
                "rpl_semi_sync_source_timeout",
                "3600000",
                "rpl_semi_sync_source_wait_no_replica",
                "ON",
                "rpl_semi_sync_source_wait_point",
                "AFTER_SYNC",
                variable,
                value);
        assertThat(safety(source, "?assume=lossless-failover")).isEqualTo(expected);
        assertThat(safety(source, "")).isEqualTo(Safety.EFFICIENCY);
    }

    @Test
    void sourceSourcePairIsAcceptedButClaimsExclusionOnlyWithOneWriter() {
        MySqlProbe pair = probe(Upstream.RUNNING, 1);
        assertThat(MySqlGuarantees.problems(pair, settings(""))).isEmpty();
        assertThat(evaluate(pair, "?assume=no-failover").effective().exclusion())
                .isEmpty();
        assertThat(safety(pair, "?assume=no-failover")).isNotEqualTo(Safety.CORRECTNESS);
        assertThat(evaluate(pair, "?assume=one-writer").effective().exclusion()).isNotEmpty();
    }

    /** */
    @Test
    void severalWritersAreRefused() {
        for (MySqlProbe cluster : List.of(
                probe("group_replication_group_name", "a-b-c", "group_replication_single_primary_mode", "OFF"),
                probe("wsrep_on", "ON"),
                probe("version", "10.11.6-MariaDB", "wsrep_on", "ON"),
                probe("wsrep_provider", "/usr/lib/galera4/libgalera_smm.so"),
                probe("ndb_connectstring", "10.0.0.1"),
                probe(Upstream.RUNNING, 0))) {
            assertThat(MySqlGuarantees.problems(cluster, settings("")))
                    .singleElement()
                    .asString()
                    .contains("assume=one-writer");
            assertThat(MySqlGuarantees.problems(cluster, settings("?assume=one-writer")))
                    .isEmpty();
            assertThat(safety(cluster, "?assume=one-writer")).isEqualTo(Safety.EFFICIENCY);
            assertThat(safety(cluster, "?assume=one-writer,no-failover")).isEqualTo(Safety.CORRECTNESS);
        }
        MySqlProbe single =
                probe("group_replication_group_name", "a-b-c", "group_replication_single_primary_mode", "ON");
        assertThat(MySqlGuarantees.problems(single, settings(""))).isEmpty();
        assertThat(safety(single, "")).isEqualTo(Safety.EFFICIENCY);
    }

    @Test
    void leaseTableClaimsExclusionOnlyWhereCommitsSurvive() {
        String table = "?lease-table=true";
        assertThat(evaluate(probe(), table).effective().exclusion())
                .contains(Fault.CONNECTION_RESET, Fault.SERVER_RESTART, Fault.POWER_LOSS)
                .doesNotContain(Fault.CLOCK_JUMP);
        assertThat(evaluate(probe("sync_binlog", "0"), table).effective().exclusion())
                .contains(Fault.SERVER_RESTART)
                .doesNotContain(Fault.POWER_LOSS);
        assertThat(evaluate(probe("innodb_flush_log_at_trx_commit", "0"), table)
                        .effective()
                        .exclusion())
                .doesNotContain(Fault.SERVER_RESTART, Fault.POWER_LOSS);
        assertThat(evaluate(probe(Upstream.NONE, 1), table).effective().survives(Property.EXCLUSION, Fault.FAILOVER))
                .isFalse();
    }

    @Test
    void leaseTableAcceptsGaleraButNoOtherClusterWithSeveralWriters() {
        MySqlSettings table = settings("?lease-table=true");
        MySqlProbe galera = probe("wsrep_on", "ON", "wsrep_provider", "libgalera_smm.so");
        assertThat(MySqlGuarantees.problems(galera, table)).isEmpty();
        assertThat(evaluate(galera, "?lease-table=true").assumptions())
                .anyMatch(line -> line.contains("replication filter"));
        assertThat(MySqlGuarantees.problems(galera, settings("")))
                .singleElement()
                .asString()
                .containsSubsequence("the lease table", "docs/migration.md");
        assertThat(MySqlGuarantees.problems(probe("wsrep_on", "OFF", "wsrep_provider", "libgalera_smm.so"), table))
                .hasSize(1);
        MySqlProbe group = probe("group_replication_group_name", "a", "group_replication_single_primary_mode", "OFF");
        assertThat(MySqlGuarantees.problems(group, table))
                .singleElement()
                .asString()
                .contains("multi-primary", "connect to a single primary");
    }

    @Test
    void tableOfGuaranteesShowsBothModesAndItsJsonKeepsOneObjectPerProvider() {
        GuaranteeTable table = GuaranteeTable.declared(new MySqlLockProvider());
        assertThat(table.text().get(0)).containsPattern("mysql +mysql lease-table=false");
        assertThat(table.json().replaceAll("\\s", ""))
                .containsSubsequence("\"hold\":\"LEASE\"", "\"modes\":[{", "\"option\":\"lease-table=false\"")
                .containsOnlyOnce("\"hold\":\"CONNECTION\"");
    }
}
