package dev.holdfast.lock.bench;

import dev.holdfast.lock.LockOptions;
import java.util.List;
import java.util.stream.LongStream;
import redis.clients.jedis.Jedis;

/** Reads {@code INFO} from one or several Redis servers. */
final class RedisStats implements ServerStats {
    private final List<Jedis> connections;

    RedisStats(LockOptions servers) {
        connections = servers.hosts(6379).stream()
                .map(host -> new Jedis(host.getHostString(), host.getPort()))
                .toList();
    }

    @Override
    public String description() {
        return (connections.size() == 1 ? "Redis " : connections.size() + " nodes of Redis ")
                + field(connections.get(0), "server", "redis_version")
                + " without persistence. Server operations are commands, including those inside scripts.";
    }

    @Override
    public long operations() {
        return values("stats", "total_commands_processed").sum();
    }

    long minUptimeSeconds() {
        return values("server", "uptime_in_seconds").min().orElseThrow();
    }

    private LongStream values(String section, String name) {
        return connections.stream().mapToLong(server -> Long.parseLong(field(server, section, name)));
    }

    private static String field(Jedis server, String section, String name) {
        return server.info(section)
                .lines()
                .filter(line -> line.startsWith(name + ":"))
                .map(line -> line.substring(name.length() + 1).strip())
                .findFirst()
                .orElseThrow(() -> new IllegalStateException("INFO has no field " + name));
    }

    @Override
    public void close() {
        connections.forEach(Jedis::close);
    }
}
