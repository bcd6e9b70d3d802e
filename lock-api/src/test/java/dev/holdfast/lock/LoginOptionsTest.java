package dev.holdfast.lock;

import static org.assertj.core.api.Assertions.assertThat;

import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LoginOptionsTest {
    @ParameterizedTest
    @CsvSource({
        "h?user=app&password=a/b@c,       app, a/b@c, app:***@h",
        "old:x@h?USER=app&Password=new,   app, new,   app:***@h",
        "app@h?password=new,              app, new,   app:***@h",
        "app:old@h,                       app, old,   app:***@h",
        "h?password=new,                     , new,   :***@h",
        "h?user=app,                      app,    ,   ***@h",
        "app@h?password=,                 app, '',    ***:***@h",
        "h?user=&password=,                  ,    ,   h"
    })
    void optionsReplaceTheLoginOfTheUri(String given, @Nullable String user, @Nullable String password, String shown) {
        LockOptions options = LockOptions.parse("any://" + given).withLoginFromOptions();

        assertThat(options.user().orElse(null)).isEqualTo(user);
        assertThat(options.password().orElse(null)).isEqualTo(password);
        assertThat(options).hasToString("any://" + shown);
    }
}
