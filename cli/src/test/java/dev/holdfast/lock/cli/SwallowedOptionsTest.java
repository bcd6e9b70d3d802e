package dev.holdfast.lock.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.cli.text.LibraryLog;
import dev.holdfast.lock.testing.LoggedWarnings;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** An option that a wrong separator has made part of another option's value causes a warning, on every provider. */
@Isolated("the commands of other tests configure the same logger")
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
            jdbc:postgresql | ApplicationName=shop?tls=true                    | tls
            jdbc:postgresql | password=hush?namespace=shop                     | namespace
            jdbc:postgresql | password=a?hush=b                                | ''
            jdbc:postgresql | options=-c search_path=shop&ApplicationName=who? | ''
            mongodb         | retryWrites=true?namespace=shop                  | namespace
            mongodb         | appName=Cluster0?ssl=true                        | ssl
            """)
    void theLibraryNamesTheOptionWithoutApplyingIt(String scheme, String query, String expected) {
        LibraryLog.setEnabled(true);
        try (LoggedWarnings warnings = new LoggedWarnings(LockClient.class);
                LockClient client = LockProviders.open(uri(scheme, "connect=lazy&" + query))) {
            List<String> named = warnings.messages().stream()
                    .filter(message -> message.contains("is not applied"))
                    .map(message -> message.split("\"", -1)[1])
                    .toList();
            assertThat(String.join(" ", named)).isEqualTo(expected);
            assertThat(warnings.messages()).noneMatch(message -> message.contains("hush"));
            assertThat(client.namespace()).isEqualTo("holdfast");
        }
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
    void aCommandPrintsTheWarning(@TempDir Path directory) throws Exception {
        String uri = uri("jdbc:mysql", "serverTimezone=UTC?namespace=shop");
        ChildJvm.Result result = ChildJvm.run(
                directory,
                Map.of(),
                List.of("-cp", System.getProperty("java.class.path"), Holdfast.class.getName(), "list", uri));
        assertThat(result.err())
                .containsOnlyOnce("is not applied")
                .contains("holdfast: Option \"namespace\"", "\"serverTimezone\"", "&namespace=");
    }
}
