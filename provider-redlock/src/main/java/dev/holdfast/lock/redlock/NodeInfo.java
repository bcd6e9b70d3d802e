package dev.holdfast.lock.redlock;

import dev.holdfast.lock.redis.client.ServerInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/**
 * Interprets a node's INFO response.
 *
 * @param fields the INFO fields; empty if the server refused the command
 * @param error the reason for that refusal
 */
record NodeInfo(Map<String, String> fields, String error) {
    private static final String SENTINEL_SCHEME = " redis-sentinel:// from holdfast-provider-redis-single";
    private static final int OLDEST_MAJOR_VERSION = 6;

    static NodeInfo of(ServerInfo server) {
        return new NodeInfo(server.info(), server.infoError());
    }

    /** Returns the reasons why this server cannot be a node. */
    List<String> problems() {
        List<String> problems = new ArrayList<>();
        String mode = fields.getOrDefault("redis_mode", field("server_mode"));
        if (fields.isEmpty()) {
            problems.add(
                    "Redlock needs INFO to read the server's uptime and role (" + error + "); grant the user +info");
        } else if (mode.equals("cluster")) {
            problems.add("the server is a member of a Redis Cluster; Redlock needs independent servers, so use"
                    + " redis-cluster:// from holdfast-provider-redis-single");
        } else if (mode.equals("sentinel")) {
            problems.add("the server is a Sentinel, which stores no keys; use the address of a Redis server, or"
                    + SENTINEL_SCHEME);
        } else if (isReplica()) {
            problems.add("the server is a replica of " + field("master_host") + ":" + field("master_port")
                    + "; Redlock needs independent servers, so list only primaries, or use" + SENTINEL_SCHEME);
        }
        String version = field("redis_version");
        String major = version.split("\\.", 2)[0];
        if (major.matches("\\d{1,4}") && Integer.parseInt(major) < OLDEST_MAJOR_VERSION) {
            problems.add(
                    "the server runs Redis " + version + "; Redlock needs " + OLDEST_MAJOR_VERSION + ".0 or newer");
        }
        return problems;
    }

    /** Returns the ID of the server process, or an empty string. */
    String runId() {
        return field("run_id");
    }

    /** Returns the uptime in whole seconds, or 0 if it is unknown. */
    long uptimeSeconds() {
        return number("uptime_in_seconds");
    }

    /** Returns the server's Unix time in whole seconds, or 0 if it is unknown, as on Redis 6.0. */
    long clockSeconds() {
        return number("server_time_usec") / 1_000_000;
    }

    private long number(String name) {
        String text = field(name);
        return text.matches("\\d{1,18}") ? Long.parseLong(text) : 0;
    }

    /** Returns whether the data continues another replication history, as it does on a promoted replica. */
    boolean wasPromoted() {
        return field("second_repl_offset").matches("\\d+");
    }

    /** Returns whether INFO fails to rule out replication. The backlog outlives a replica's connection. */
    boolean mayReplicate() {
        return isReplica()
                || wasPromoted()
                || !field("connected_slaves").equals("0")
                || !field("repl_backlog_active").equals("0");
    }

    /** Returns the eviction policy, or an empty string if it is unknown. */
    String evictionPolicy() {
        return field("maxmemory_policy");
    }

    /** Returns whether INFO fails to rule out eviction. */
    boolean mayEvict() {
        return !evictionPolicy().equals("noeviction") && !field("maxmemory").equals("0");
    }

    boolean isReplica() {
        return field("role").equals("slave");
    }

    private String field(String name) {
        return fields.getOrDefault(name, "");
    }
}
