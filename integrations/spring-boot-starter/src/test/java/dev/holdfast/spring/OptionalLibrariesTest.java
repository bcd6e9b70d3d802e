package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import java.io.File;
import java.net.URL;
import java.net.URLClassLoader;
import java.sql.DriverManager;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;
import reactor.core.publisher.Mono;

/** Runs an annotated method on class paths that really lack the optional libraries. */
class OptionalLibrariesTest {
    static class Service {
        @DistributedLock(name = "'sku:' + #sku")
        public String sell(int sku) {
            return CurrentLock.lease().name();
        }
    }

    public static class Plain implements Supplier<String> {
        @Override
        public String get() {
            try (var context = new AnnotationConfigApplicationContext()) {
                context.registerBean(LockClient.class, () -> LockProviders.open("memory:"));
                context.register(LockAnnotationConfiguration.class, Service.class);
                return run(context);
            }
        }

        String run(AnnotationConfigApplicationContext context) {
            context.refresh();
            return context.getBean(Service.class).sell(1);
        }
    }

    public static class InTransaction extends Plain {
        @Override
        String run(AnnotationConfigApplicationContext context) {
            context.registerBean(
                    PlatformTransactionManager.class,
                    () -> new DataSourceTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:")));
            context.refresh();
            return new TransactionTemplate(context.getBean(PlatformTransactionManager.class))
                    .execute(status -> context.getBean(Service.class).sell(1));
        }
    }

    static class ReactiveService {
        @DistributedLock(name = "sku:1")
        public Mono<String> sell() {
            return Mono.just(CurrentLock.lease().name());
        }
    }

    public static class Reactive extends Plain {
        @Override
        String run(AnnotationConfigApplicationContext context) {
            context.register(ReactiveService.class);
            context.refresh();
            return context.getBean(ReactiveService.class).sell().block();
        }
    }

    @ParameterizedTest
    @CsvSource({
        "Plain, micrometer|spring-(tx|jdbc|orm)|jakarta.persistence|hibernate|mybatis|reactor|reactive-streams|kotlin",
        "Plain, spring-(jdbc|orm)|jakarta.persistence|hibernate|mybatis",
        "Reactive, spring-(tx|jdbc|orm)|jakarta.persistence|hibernate|mybatis|kotlin",
        "Reactive, spring-(r2dbc|data-redis)|r2dbc|lettuce|dynamic-datasource|hibernate",
        "Plain, lettuce|netty|reactor|hibernate",
        "InTransaction, spring-orm|jakarta.persistence|hibernate|mybatis|reactor|reactive-streams|kotlin",
        "InTransaction, dynamic-datasource|hibernate"
    })
    void locksWithout(String application, String jars) throws Exception {
        Pattern absent = Pattern.compile(jars);
        List<URL> classPath = new ArrayList<>();
        for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
            if (!absent.matcher(new File(entry).getName()).lookingAt()) {
                classPath.add(new File(entry).toURI().toURL());
            }
        }
        // DriverManager loads drivers once per JVM, with the context class loader. Later tests need the original's.
        DriverManager.getDrivers();
        ClassLoader original = Thread.currentThread().getContextClassLoader();
        try (var loader = new URLClassLoader(classPath.toArray(URL[]::new), ClassLoader.getPlatformClassLoader())) {
            Thread.currentThread().setContextClassLoader(loader);
            assertThat(loader.getResource("org/hibernate/Session.class")).isNull();
            // DriverManager finds only the drivers of the caller's class loader that have been initialized.
            Class.forName("org.h2.Driver", true, loader);
            Supplier<?> run = (Supplier<?>) loader.loadClass(OptionalLibrariesTest.class.getName() + "$" + application)
                    .getConstructor()
                    .newInstance();
            assertThat(run.get()).isEqualTo("sku:1");
        } finally {
            Thread.currentThread().setContextClassLoader(original);
        }
    }
}
