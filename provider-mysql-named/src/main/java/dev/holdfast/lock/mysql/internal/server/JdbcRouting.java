package dev.holdfast.lock.mysql.internal.server;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** How a JDBC URL chooses the server for a writable connection. */
enum JdbcRouting {
    SINGLE_HOST,
    /** Writable connections go to the source hosts of a replication URL, whose number is not visible. */
    REPLICATION,
    /** A client that cannot reach one host uses the next, while other clients may stay. */
    FAILOVER,
    /** Writable connections are spread over several hosts. */
    LOAD_BALANCED;

    private static final Pattern URL = Pattern.compile("([^/]*)//(.*)", Pattern.DOTALL);
    /** The properties of a host, as in {@code (host=a,port=1)}. Their commas do not separate hosts. */
    private static final Pattern HOST_PROPERTIES = Pattern.compile("\\([^)]*\\)");

    private static final Pattern DNS_SRV = Pattern.compile("^[^/]*\\+srv|[?&]dnssrv=(true|yes)");

    /** Classifies a URL without Connector/J, because an application's data source may use another JDBC driver. */
    static JdbcRouting of(String jdbcUrl) {
        String url = jdbcUrl.toLowerCase(Locale.ROOT);
        Matcher parts = URL.matcher(url);
        if (!parts.matches()) {
            return SINGLE_HOST;
        }
        String scheme = parts.group(1);
        String hosts = HOST_PROPERTIES.matcher(parts.group(2)).replaceAll("").split("[/?#]", -1)[0];
        // A DNS SRV name stands for any number of hosts.
        boolean severalHosts = hosts.indexOf(',') >= 0 || DNS_SRV.matcher(url).find();
        if (scheme.contains(":loadbalance:")) {
            // Connector/J reports a replication URL as a load-balancing URL with a placeholder for its hosts.
            return severalHosts ? LOAD_BALANCED : REPLICATION;
        }
        if (severalHosts && (scheme.contains(":load-balance:") || scheme.contains(":failover:"))) {
            // MariaDB's driver balances connections in both of these modes.
            return LOAD_BALANCED;
        }
        if (scheme.contains(":replication:")) {
            return REPLICATION;
        }
        return severalHosts ? FAILOVER : SINGLE_HOST;
    }
}
