package dev.holdfast.lock.mysql.internal.server;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class JdbcRoutingTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            SINGLE_HOST   | jdbc:mysql://a:3306/app?sessionVariables=x=1,y=2
            SINGLE_HOST   | jdbc:mysql://(host=a,port=1)/app
            SINGLE_HOST   | jdbc:mysql://[::1]:3306?password=a,b
            FAILOVER      | jdbc:mysql://a,b/app
            FAILOVER      | jdbc:mysql://user:secret@[a,b]/app
            FAILOVER      | jdbc:mysql://address=(host=a)(port=1),address=(host=b)/app
            FAILOVER      | jdbc:mysql+srv://_mysql._tcp.example.com/app
            FAILOVER      | jdbc:mysql://_mysql._tcp.example.com/app?dnsSrv=true
            REPLICATION   | jdbc:mysql:replication://a,b,c/app
            REPLICATION   | jdbc:mysql:loadbalance://**internally_generated**1700000000000**
            LOAD_BALANCED | jdbc:mysql:loadbalance://a,b/app
            LOAD_BALANCED | jdbc:mysql+srv:loadbalance://_mysql._tcp.example.com/app
            """)
    void urlIsClassified(JdbcRouting expected, String url) {
        assertThat(JdbcRouting.of(url)).isEqualTo(expected);
    }
}
