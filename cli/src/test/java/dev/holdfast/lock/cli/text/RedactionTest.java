package dev.holdfast.lock.cli.text;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RedactionTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "unmatched 'redis://user:hush@host:1'",
                "redis://:hush@host",
                "redis://hush@host",
                "redis://user:a@hush@host/0?tls=true",
                "redis://user:a/hush@host",
                "redis://h?sentinel-password=hush&tls=true",
                "redis://h?tls=true&TOKEN=hush",
                "mongodb+srv://h/shop?authMechanismProperties=AWS_SESSION_TOKEN:hush",
                "'redis://:a hush'",
                "redis://h?password=a@hush",
                "--password=a&b'c hush",
                "user:hush@host",
                "redis//user:hush",
                "//h?auth=hush",
                "two: redis://a:hush@h and //b:hush@h"
            })
    void masksSecrets(String text) {
        assertThat(Redaction.of(text)).doesNotContain("hush").contains("***");
    }

    @ParameterizedTest
    @CsvSource({"memory:?fair=true", "no URI at all", "mail@example.org"})
    void keepsOtherText(String text) {
        assertThat(Redaction.of(text)).isEqualTo(text);
    }
}
