package dev.holdfast.lock.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.xpath.XPathFactory;
import org.junit.jupiter.api.Test;

class ParentPomTest {
    /** Maven runs the plugins of one phase in the order of their declaration. */
    @Test
    void enforcerReportsAnOldJdkBeforeAnotherPluginFails() throws Exception {
        String first = XPathFactory.newInstance()
                .newXPath()
                .evaluate(
                        "/project/build/plugins/plugin[artifactId='spotless-maven-plugin' or .//phase='validate'"
                                + " or .//goal='enforce'][1]/artifactId",
                        DocumentBuilderFactory.newInstance()
                                .newDocumentBuilder()
                                .parse(Path.of("../../pom.xml").toFile()));
        assertThat(first).isEqualTo("maven-enforcer-plugin");
    }
}
