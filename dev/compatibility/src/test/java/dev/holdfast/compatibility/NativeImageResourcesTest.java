package dev.holdfast.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.Gson;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * The native-image metadata of each library module covers the module's resources and reflection. The test builds no
 * image. It takes each string in the sources that could be a reflective name for one, unless a list here exempts it.
 */
class NativeImageResourcesTest {
    private static final String STARTER = "integrations/spring-boot-starter";

    private static final Pattern INCLUDE = Pattern.compile("\"pattern\": \"([^\"]+)\"");
    /** Matches comments, compiler annotations, and Spring's conditions, which its AOT engine evaluates in the build. */
    private static final Pattern NOT_RUN = Pattern.compile("(?m)^ *+(/?\\*|//|@Suppress|@Conditional).*");

    /** The names of etcd's gRPC services only look like class names. */
    private static final Pattern CLASS_NAME = Pattern.compile("\"(?!etcdserverpb)((?:[a-z]\\w*\\.)+[A-Z][\\w$]*)\"");

    private static final Pattern NAME_FOR_A_LIBRARY = Pattern.compile(", (\\w+)\\.class\\.getName\\(\\)");
    private static final Pattern NESTED_CLASS = Pattern.compile("(?s)(?:class|record) (\\w+)(?=\\b.*\\b\\1\\.class)");
    private static final Pattern MEMBER_NAME = Pattern.compile("\"([a-z]\\w*)\"");
    private static final Pattern REFLECTION =
            Pattern.compile("\\.(get(Declared)?(Field|Method|Constructor)(s\\(|\\((?!\\)))|hasMethod\\("
                    + "|find(Field|Method|Virtual|Static|Getter|VarHandle)\\("
                    + "|\\w*(FieldUpdater|FieldAccessor|BeanWrapper|BeanUtils|PropertyMatches|DataSourceBuilder))");

    /** These sources compare class names, and load no class by its name. */
    private static final Set<String> COMPARE_NAMES = Set.of(
            "AnnotationParser",
            "BeanCallbacks",
            "JvmShutdown",
            "MethodSignature",
            "MinimumHolds",
            "Offload",
            "VirtualThreads");

    /** These sources reflect on the application's classes, whose hints come from Spring or from the application. */
    private static final Set<String> REFLECT_ON_THE_APPLICATION = Set.of("BeanCallbacks", "IdentityText", "NameParser");

    /** The words in sources with reflection that name no field or method. */
    private static final Map<String, List<String>> OTHER_WORDS = Map.of(
            "ApplicationConnections",
            List.of(
                    "holdfastConnections",
                    "memory",
                    "mongodb",
                    "mysql",
                    "password",
                    "postgresql",
                    "redis",
                    "tls",
                    "user"),
            "DataSourceSettings",
            List.of("currentSchema", "fencing", "options", "sslMode", "user"),
            "ImmediateCacheWrites",
            List.of("clear", "evict", "evictIfPresent", "invalidate", "put", "retrieve"));

    /** These classes are not on the class path, so their getters are listed here. */
    private static final Map<String, List<String>> ABSENT_CLASSES = Map.ofEntries(
            Map.entry("com.baomidou.dynamic.datasource.annotation.DSTransactional", List.of("propagation")),
            Map.entry("com.baomidou.dynamic.datasource.tx.TransactionContext", List.of("getXID")),
            Map.entry("com.mchange.v2.c3p0.ComboPooledDataSource", List.of("getProperties")),
            Map.entry("io.agroal.pool.ConnectionHandler", List.of("rawConnection", "setFlushOnly")),
            Map.entry("io.agroal.pool.wrapper.ConnectionWrapper", List.of("getHandler")),
            Map.entry("io.micronaut.data.connection.jdbc.advice.DelegatingDataSource", List.of("getTargetDataSource")),
            Map.entry("oracle.ucp.jdbc.PoolDataSourceImpl", List.of("getConnectionProperties")),
            Map.entry("org.hibernate.event.spi.AbstractEvent", List.of("getSession")),
            Map.entry("org.mariadb.jdbc.Connection", List.of("getContext")),
            Map.entry("org.mariadb.jdbc.client.Context", List.of("getServerStatus")),
            Map.entry("org.vibur.dbcp.ViburDBCPDataSource", List.of("getDriverProperties")));

    private static final Map<String, List<Source>> SOURCES = new HashMap<>();

    static List<String> modules() throws IOException {
        try (Stream<Path> folders = Files.list(Path.of("../.."))) {
            return Stream.concat(
                            folders.map(folder -> folder.getFileName().toString())
                                    .filter(name -> name.matches("provider-.*|redis-client|lock-api")),
                            Stream.of(
                                    STARTER,
                                    "integrations/jdbc",
                                    "integrations/micrometer",
                                    "integrations/shedlock",
                                    "integrations/spring-integration"))
                    .sorted()
                    .toList();
        }
    }

    @ParameterizedTest
    @MethodSource("modules")
    void everyResourceIsIncluded(String module) throws IOException {
        Path root = Path.of("../..", module, "src", "main", "resources");
        List<String> patterns = find(INCLUDE, metadata(module, "resource-config.json"));
        assertThat(files(root))
                .map(file -> root.relativize(file).toString().replace(File.separatorChar, '/'))
                .filteredOn(name -> !name.startsWith("META-INF/"))
                .allMatch(name -> patterns.stream().anyMatch(name::matches), "is in resource-config.json");
    }

    /** {@code Lookup.ensureInitialized} needs no registration. */
    @ParameterizedTest
    @MethodSource("modules")
    void everyClassThatIsLoadedByNameIsRegistered(String module) throws IOException {
        List<String> registered = hints(module).stream().map(Hint::name).toList();
        assertThat(sources(module))
                .filteredOn(source -> !COMPARE_NAMES.contains(source.name()))
                .allSatisfy(source -> assertThat(find(CLASS_NAME, source.code()))
                        .as(source.name())
                        .allMatch(registered::contains, "is in reflect-config.json"));
    }

    @ParameterizedTest
    @MethodSource("modules")
    void everyOwnClassThatALibraryReflectsOnIsRegistered(String module) throws IOException {
        List<String> registered = hints(module).stream()
                .filter(hint -> hint.allDeclaredConstructors() || hint.allDeclaredFields())
                .map(hint -> hint.name().replaceFirst(".*[.$]", ""))
                .toList();
        assertThat(sources(module)).allSatisfy(source -> {
            List<String> classes = new ArrayList<>(find(NAME_FOR_A_LIBRARY, source.code()));
            if (source.usesReflection()) {
                // A nested class can be declared below its use.
                classes.addAll(find(NESTED_CLASS, source.code().repeat(2)));
            }
            assertThat(classes).as(source.name()).allMatch(registered::contains, "is in reflect-config.json");
        });
    }

    @ParameterizedTest
    @MethodSource("modules")
    void everyMemberThatIsFoundByNameIsRegistered(String module) throws IOException {
        List<String> registered = hints(module).stream().flatMap(Hint::members).toList();
        assertThat(sources(module))
                .filteredOn(source -> source.usesReflection() && !REFLECT_ON_THE_APPLICATION.contains(source.name()))
                .allSatisfy(source -> assertThat(find(MEMBER_NAME, source.code()))
                        .as(source.name())
                        .filteredOn(word -> !OTHER_WORDS
                                .getOrDefault(source.name(), List.of())
                                .contains(word))
                        .allMatch(registered::contains, "is in reflect-config.json"));
    }

    /**
     * The image builder ignores a hint for a member that its class does not declare. It fails instead if a method has no
     * parameter types, as it then would with a version of the library that lacks the method.
     */
    @ParameterizedTest
    @MethodSource("modules")
    void everyRegisteredMemberExists(String module) throws IOException {
        assertThat(hints(module))
                .filteredOn(hint -> hint.hasMembers() && !ABSENT_CLASSES.containsKey(hint.name()))
                .allSatisfy(hint -> {
                    Class<?> type = hint.type();
                    assertThat(names(hint.fields()))
                            .isSubsetOf(Stream.of(type.getDeclaredFields())
                                    .map(Field::getName)
                                    .toList());
                    List<Member> methods = Objects.requireNonNullElse(hint.methods(), List.of());
                    assertThat(methods).allMatch(method -> method.parameterTypes() != null, "has parameter types");
                    // Further signatures of a method serve other versions of the library.
                    assertThat(names(methods))
                            .isSubsetOf(Stream.of(type.getDeclaredMethods())
                                    .map(Member::of)
                                    .filter(methods::contains)
                                    .map(Member::name)
                                    .toList());
                });
    }

    /** Without a hint, the starter would take a getter for absent, and drop a setting such as the TLS mode. */
    @ParameterizedTest
    @ValueSource(
            classes = {
                com.alibaba.druid.pool.DruidDataSource.class,
                com.mysql.cj.jdbc.MysqlDataSource.class,
                com.zaxxer.hikari.HikariDataSource.class,
                org.apache.commons.dbcp2.BasicDataSource.class,
                org.apache.tomcat.jdbc.pool.DataSource.class,
                org.springframework.jdbc.datasource.AbstractDriverBasedDataSource.class
            })
    void everyGetterThatTheStarterFindsInAPoolIsRegistered(Class<?> pool) throws IOException {
        List<String> registered = hints(STARTER).stream()
                .filter(hint -> hint.name().equals(pool.getName()))
                .flatMap(Hint::members)
                .toList();
        assertThat(sources(STARTER))
                .filteredOn(source -> source.name().equals("DataSourceSettings"))
                .flatMap(source -> find(MEMBER_NAME, source.code()))
                .filteredOn(name -> ReflectionUtils.findMethod(pool, name) != null)
                .isNotEmpty()
                .allMatch(registered::contains, "is in reflect-config.json");
    }

    private record Source(String name, String code, boolean usesReflection) {
        @Override
        public String toString() {
            return name;
        }
    }

    record Member(String name, @Nullable List<String> parameterTypes) {
        static Member of(Method method) {
            return new Member(
                    method.getName(),
                    Stream.of(method.getParameterTypes()).map(Class::getName).toList());
        }
    }

    /** An entry of {@code reflect-config.json}. */
    record Hint(
            String name,
            @Nullable List<Member> fields,
            @Nullable List<Member> methods,
            boolean allDeclaredConstructors,
            boolean allDeclaredFields,
            boolean allPublicMethods) {
        Class<?> type() {
            return ClassUtils.resolveClassName(name, null);
        }

        boolean hasMembers() {
            return fields != null
                    || methods != null
                    || allDeclaredConstructors
                    || allDeclaredFields
                    || allPublicMethods;
        }

        Stream<String> members() {
            List<String> members = new ArrayList<>(names(fields));
            members.addAll(names(methods));
            if (allPublicMethods) {
                members.addAll(
                        ABSENT_CLASSES.containsKey(name)
                                ? ABSENT_CLASSES.get(name)
                                : Stream.of(type().getMethods())
                                        .map(Method::getName)
                                        .toList());
            }
            return members.stream();
        }
    }

    private static List<String> names(@Nullable List<Member> members) {
        return members == null ? List.of() : members.stream().map(Member::name).toList();
    }

    private static List<Hint> hints(String module) throws IOException {
        Hint[] hints = new Gson().fromJson(metadata(module, "reflect-config.json"), Hint[].class);
        return List.of(Objects.requireNonNullElse(hints, new Hint[0]));
    }

    private static String metadata(String module, String name) throws IOException {
        String artifact = "holdfast-" + Path.of(module).getFileName();
        Path file = Path.of("../..", module, "src/main/resources/META-INF/native-image/dev.holdfast", artifact, name);
        return Files.exists(file) ? Files.readString(file) : "";
    }

    private static List<Source> sources(String module) throws IOException {
        if (SOURCES.containsKey(module)) {
            return SOURCES.get(module);
        }
        List<Source> sources = new ArrayList<>();
        for (Path file : files(Path.of("../..", module, "src", "main", "java"))) {
            String code = NOT_RUN.matcher(Files.readString(file)).replaceAll("");
            sources.add(new Source(
                    file.getFileName().toString().replace(".java", ""),
                    code,
                    REFLECTION.matcher(code).find()));
        }
        assertThat(sources).isNotEmpty();
        SOURCES.put(module, sources);
        return sources;
    }

    private static List<Path> files(Path root) throws IOException {
        if (!Files.exists(root)) {
            return List.of();
        }
        try (Stream<Path> files = Files.walk(root)) {
            return files.filter(Files::isRegularFile).toList();
        }
    }

    private static List<String> find(Pattern pattern, String text) {
        return pattern.matcher(text).results().map(match -> match.group(1)).toList();
    }
}
