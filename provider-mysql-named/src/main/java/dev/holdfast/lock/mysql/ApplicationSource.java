package dev.holdfast.lock.mysql;

import dev.holdfast.lock.mysql.internal.server.ConnectionSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.regex.Pattern;
import javax.sql.DataSource;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;

/** Borrows connections from the application's data source, which stays open when the lock client closes. */
final class ApplicationSource implements ConnectionSource {
    /** Connector/J and MariaDB's driver have the same parameter. */
    private static final Pattern MULTIPLE_STATEMENTS =
            Pattern.compile("^jdbc:(mysql|mariadb):.*[?&]allowMultiQueries=true(&|$)");

    private final DataSource source;

    ApplicationSource(DataSource source) {
        // Lock sessions must never join the caller's transaction.
        DataSource target = source;
        while (target instanceof TransactionAwareDataSourceProxy proxy && proxy.getTargetDataSource() != null) {
            target = proxy.getTargetDataSource();
        }
        this.source = target;
    }

    @Override
    public Connection connect(int timeoutMillis) throws SQLException {
        return source.getConnection();
    }

    @Override
    public String timeoutMessage() {
        return "the data source supplied no connection in time; each lock session borrows one, so enlarge the pool or"
                + " give the locks a data source of their own";
    }

    @Override
    public boolean isBorrowed() {
        return true;
    }

    /** Reads the URL, because a trial statement would leave a syntax error in the application's logs. */
    @Override
    public boolean allowsMultipleStatements(Connection connection) throws SQLException {
        return MULTIPLE_STATEMENTS
                .matcher(String.valueOf(connection.getMetaData().getURL()))
                .find();
    }

    @Override
    public void close() {}
}
