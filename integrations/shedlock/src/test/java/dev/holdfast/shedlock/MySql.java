package dev.holdfast.shedlock;

import com.mysql.cj.jdbc.MysqlDataSource;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.tck.nodes.Node;
import dev.holdfast.lock.tck.nodes.Servers;
import java.net.InetSocketAddress;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;

/** Starts MySQL servers, and connects to them. */
final class MySql {
    static final String PASSWORD = "test";
    static final String SCHEMA = "app";

    private MySql() {}

    static Node start(String... settings) {
        return Servers.mysql(PASSWORD, SCHEMA, container -> container.withCommand(settings))
                .nodes()
                .get(0);
    }

    static String uri(InetSocketAddress at) {
        return "mysql://root:" + PASSWORD + "@" + LockOptions.show(at) + "/" + SCHEMA;
    }

    static String leaseTable(InetSocketAddress at) {
        return uri(at) + "?lease-table=true";
    }

    static DataSource dataSource(Node server) {
        MysqlDataSource source = new MysqlDataSource();
        source.setUrl("jdbc:mysql://" + LockOptions.show(server.published()) + "/" + SCHEMA
                + "?sslMode=DISABLED&allowPublicKeyRetrieval=true");
        source.setUser("root");
        source.setPassword(PASSWORD);
        return source;
    }

    static JdbcTemplate admin(Node server) {
        return new JdbcTemplate(dataSource(server));
    }
}
