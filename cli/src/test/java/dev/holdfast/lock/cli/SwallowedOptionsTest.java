package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockProviders;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** An option that a wrong separator has made part of another option's value is refused, on every provider. */
class SwallowedOptionsTest {
    /** Reserves a port that refuses connections. */
    private final Socket server = new Socket();

    @BeforeEach
    void bind() throws IOException {
        server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    }

    @AfterEach
    void close() throws IOException {
        server.close();
    }

    private String uri(String scheme, String query) {
        return scheme + "://app@127.0.0.1:" + server.getLocalPort() + "/app?" + query;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            jdbc:mysql      | serverTimezone=UTC?namespace=hush                | namespace
            jdbc:mysql      | serverTimezone=UTC;namespace=hush                | namespace
            jdbc:mysql      | serverTimezone=UTC?useSSL=true?require=fifo      | useSSL require
            jdbc:mysql      | serverTimezone=UTC?password=a?hush=b             | password
            jdbc:mysql      | sessionVariables=sql_mode=ANSI;wait_timeout=9    | ''
            jdbc:mysql      | sessionVariables=foreign_key_checks=0?tls=true   | tls
            jdbc:postgresql | ApplicationName=shop?tls=true                    | tls
            jdbc:postgresql | password=hush?namespace=shop                     | namespace
            jdbc:postgresql | password=a?hush=b                                | ''
            jdbc:postgresql | password=hush;label=a?tls=b                      | ''
            jdbc:postgresql | options=-c search_path=shop&ApplicationName=who? | ''
            mongodb         | retryWrites=true?namespace=shop                  | namespace
            mongodb         | appName=Cluster0?ssl=true                        | ssl
            """)
    void theLibraryNamesTheOption(String scheme, String query, String expected) {
        LockConfigurationException refusal = catchThrowableOfType(
                LockConfigurationException.class,
                () -> LockProviders.open(uri(scheme, "connect=lazy&" + query)).close());
        List<String> problems = refusal == null ? List.of() : refusal.problems();
        assertThat(problems.stream().map(problem -> problem.split("\"", -1)[1]).collect(Collectors.joining(" ")))
                .isEqualTo(expected);
        assertThat(problems).noneMatch(problem -> problem.contains("hush"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"jdbc:mysql", "jdbc:postgresql"})
    void aPasswordInTheUserNameIsNeverShown(String scheme) {
        String uri = uri(scheme, "user=app?password=hush").replace("app@", "");
        assertThatThrownBy(() -> LockProviders.open(uri))
                .hasMessageNotContaining("hush")
                .hasMessageContaining("&password=");
    }

    @Test
    void aCommandPrintsTheRefusal(@TempDir Path directory) throws Exception {
        String uri = uri("jdbc:mysql", "serverTimezone=UTC?namespace=shop");
        ChildJvm.Result result = ChildJvm.run(
                directory,
                Map.of(),
                List.of("-cp", System.getProperty("java.class.path"), Holdfast.class.getName(), "list", uri));
        assertThat(result.err()).contains("option \"namespace\"", "\"serverTimezone\"", "&namespace=");
    }
}
