package dev.holdfast.lock.jdbc;

import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** Tests the guard on a database that stores unquoted names in upper case. */
class H2TokenGuardTest extends TokenGuardContract {
    H2TokenGuardTest() {
        super(new DriverManagerDataSource("jdbc:h2:mem:guard;DB_CLOSE_DELAY=-1"));
    }
}
