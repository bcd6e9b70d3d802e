package dev.holdfast.spring.internal.connection;

import static dev.holdfast.spring.internal.StarterLog.LOG;

import com.mongodb.client.MongoClient;
import dev.holdfast.lock.Credentials;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.Require;
import dev.holdfast.lock.mongodb.MongoLockProvider;
import dev.holdfast.lock.spi.LockProvider;
import io.lettuce.core.resource.ClientResources;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.springframework.aop.framework.Advised;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.data.mongodb.core.MongoTemplate;
import org.springframework.data.mongodb.core.SimpleMongoClientDatabaseFactory;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration.WithDatabaseIndex;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.util.ClassUtils;

/**
 * Opens a lock client with the application's Redis or DataSource settings, or on its MongoDB client. Only on MongoDB
 * do lock requests share the application's pool. Close this object after the client.
 */
public final class ApplicationConnections implements AutoCloseable {
    /** The name under which this object must be registered. */
    public static final String BEAN_NAME = "holdfastConnections";

    private static final String MONGO_TEMPLATE = "org.springframework.data.mongodb.core.MongoTemplate";
    private static final Set<String> MONGODB_SCHEMES = Set.of("mongodb", "mongodb+srv");

    private final ConfigurableApplicationContext context;
    private final HoldfastProperties properties;
    private Runnable shutdown = () -> {};

    /** Creates an object that has no connection yet. */
    public ApplicationConnections(ConfigurableApplicationContext context) {
        this.context = context;
        properties = new HoldfastProperties(context.getEnvironment());
    }

    /** Opens a client for {@code holdfast.uri}, or else for the only one of the providers, not counting memory. */
    public LockClient open(Supplier<List<LockProvider>> providers) {
        Optional<String> uri = properties.uri();
        if (uri.isEmpty()) {
            return derive(providers.get());
        }
        LockOptions servers = LockOptions.parse(uri.get());
        // The provider's default database would separate this instance from those that lock with their template.
        if (MONGODB_SCHEMES.contains(servers.scheme())
                && servers.path().isEmpty()
                && isPresent("dev.holdfast.lock.mongodb.MongoLockProvider")
                && isPresent(MONGO_TEMPLATE)) {
            throw new LockConfigurationException(
                    "holdfast.uri names no MongoDB database",
                    List.of("instances without holdfast.uri lock in the database of the MongoTemplate; set holdfast.uri"
                            + " to a URI with the database that all instances use, as in mongodb://host/shop"));
        }
        try {
            return open(servers, "holdfast.uri");
        } catch (LockConfigurationException e) {
            throw servers.scheme().equals("memory")
                            && e.problems().stream().anyMatch(problem -> problem.startsWith("unknown option"))
                    ? withRemedy(e, "a blank value unsets an option of another profile, as in holdfast.options.NAME=")
                    : e;
        }
    }

    private LockClient open(LockOptions servers, String origin) {
        LockClient client = LockProviders.open(
                properties.applyTo(servers), properties.requirements().toArray(Require[]::new));
        LOG.log(System.Logger.Level.INFO, "Opened " + client + " with the settings of " + origin);
        return client;
    }

    /** Opens a client whose new connections use the application's latest login, unless the options name another. */
    private LockClient open(LockOptions servers, Supplier<Credentials> login, String origin) {
        LockOptions own = properties.applyTo(servers);
        LockOptions.Builder options = servers.toBuilder();
        if (own.option("password-file").isPresent()) {
            options.user(own.option("user").orElseGet(() -> login.get().user()));
        } else if (own.option("user")
                .or(() -> own.option("password"))
                .or(own::password)
                .isPresent()) {
            Credentials fixed = login.get();
            // The MySQL provider prefers this login to the options user and password.
            own.option("password")
                    .or(() -> Optional.of(fixed.password()).filter(text -> !text.isEmpty()))
                    .ifPresent(options::password);
            options.user(own.option("user").orElse(fixed.user()));
        } else {
            options.credentials(login);
        }
        return withRemedy(origin, () -> open(options.build(), origin));
    }

    /** Opens a client on a provider that is already bound to its servers. */
    private LockClient openOn(Supplier<LockProvider> provider, LockOptions options, String location, String origin) {
        Require[] requirements = properties.requirements().toArray(Require[]::new);
        LockClient client = withRemedy(origin, () -> LockProviders.open(provider.get(), options, requirements));
        LOG.log(System.Logger.Level.INFO, "Opened " + client + " on " + location + " with the settings of " + origin);
        return client;
    }

    /** Makes Spring destroy the beans of a type, and the beans that they need, after the lock client. */
    private void destroyAfterClient(Class<?> type) {
        for (String name : context.getBeanNamesForType(type)) {
            context.getBeanFactory().registerDependentBean(name, BEAN_NAME);
        }
    }

    private static LockClient withRemedy(String origin, Supplier<LockClient> opening) {
        try {
            return opening.get();
        } catch (LockConfigurationException e) {
            throw withRemedy(
                    e,
                    "the settings are those of " + origin + " and holdfast.options; to use others, set"
                            + " holdfast.uri or define a LockClient bean");
        }
    }

    private static LockConfigurationException withRemedy(LockConfigurationException e, String remedy) {
        String summary = String.valueOf(e.getMessage()).lines().findFirst().orElse("");
        return new LockConfigurationException(
                summary.replaceFirst(":$", ""),
                Stream.concat(e.problems().stream(), Stream.of(remedy)).toList());
    }

    @Override
    public void close() {
        shutdown.run();
    }

    private LockClient derive(List<LockProvider> providers) {
        List<String> schemes = providers.stream()
                .filter(provider -> isPresent(provider.getClass().getName()))
                .map(LockProvider::scheme)
                .filter(scheme -> !scheme.equals("memory"))
                .toList();
        if (schemes.size() != 1) {
            throw noUri(
                    schemes.isEmpty()
                            ? "no provider is on the class path; add one, such as holdfast-provider-redis-single"
                            : "several providers are on the class path: " + schemes);
        }
        String scheme = schemes.get(0);
        if (scheme.equals("redis") && isPresent("org.springframework.data.redis.connection.RedisConnectionFactory")) {
            return new Redis().open();
        }
        if (Set.of("mysql", "postgresql").contains(scheme)
                && isPresent("org.springframework.boot.jdbc.DataSourceBuilder")) {
            DataSource source = bean(DataSource.class);
            return open(
                    new DataSourceSettings(source).options(properties.options("")),
                    () -> new DataSourceSettings(source).login(),
                    "the application's DataSource");
        }
        if (scheme.equals("mongodb")) {
            if (!isPresent(MONGO_TEMPLATE)) {
                throw noUri("without Spring Data MongoDB, the application's database is unknown");
            }
            return new Mongo().open();
        }
        throw noUri("the application has no connection settings for provider " + scheme);
    }

    private boolean isPresent(String className) {
        return ClassUtils.isPresent(className, context.getClassLoader());
    }

    static LockConfigurationException noUri(String reason) {
        return noUri(reason, "set holdfast.uri to the lock servers, or to memory: for locks within one process");
    }

    private static LockConfigurationException noUri(String reason, String remedy) {
        return new LockConfigurationException("holdfast.uri is not set and cannot be derived", List.of(reason, remedy));
    }

    /** Returns the single or primary bean of a type. */
    private <T> T bean(Class<T> type) {
        T bean = context.getBeanProvider(type).getIfUnique();
        if (bean == null) {
            throw noUri("the application has no single or primary " + type.getSimpleName() + " bean");
        }
        return bean;
    }

    /** Returns the object that a Spring proxy currently stands for, or the bean itself if it is no proxy. */
    static Object withoutProxy(Object bean) {
        try {
            return bean instanceof Advised proxy
                    ? withoutProxy(
                            Objects.requireNonNull(proxy.getTargetSource().getTarget()))
                    : bean;
        } catch (Exception e) {
            throw new IllegalStateException("Cannot obtain the target of a proxy of " + bean.getClass(), e);
        }
    }

    /** Loaded only if Spring Data Redis is present. */
    private final class Redis {
        private static final String ORIGIN = "the application's RedisConnectionFactory";
        /** Matches a URL with a database. The groups are the host with its port, and the database. */
        private static final Pattern URL = Pattern.compile("rediss?://(?:[^/]*@)?([^/@]+)/(\\d{1,9})(?:[/?].*)?");

        private final boolean sslBundle = context.getEnvironment().containsProperty("spring.data.redis.ssl.bundle");

        LockClient open() {
            Object factory = withoutProxy(bean(RedisConnectionFactory.class));
            if (factory instanceof LettuceConnectionFactory lettuce) {
                return open(new LettuceSettings(lettuce));
            }
            if (!(factory instanceof JedisConnectionFactory jedis)) {
                throw noUri("only the settings of a Lettuce or Jedis connection factory can be reused");
            }
            if (sslBundle) {
                throw noUri("an SSL bundle can be reused only with Lettuce; use the options tls-ca, tls-cert and"
                        + " tls-key");
            }
            JedisSettings settings = new JedisSettings(jedis);
            requireDatabaseOfUrl(settings.servers(), settings::options);
            return openOwnConnections(settings.options(), settings::login, settings.mapsAddresses());
        }

        private LockClient openOwnConnections(LockOptions servers, Supplier<Credentials> login, boolean mapped) {
            if (mapped) {
                throw noUri(
                        "the application's Redis client maps addresses, and the lock connections would not follow it",
                        "set holdfast.uri to the same lock servers on all instances; those that already run without it"
                                + " lock on " + servers);
            }
            return ApplicationConnections.this.open(servers, login, ORIGIN);
        }

        /** Spring Boot ignores the database in the URL before 3.5, so an upgrade of Boot would move the locks. */
        private void requireDatabaseOfUrl(RedisConfiguration servers, Supplier<LockOptions> options) {
            Matcher url = URL.matcher(context.getEnvironment().getProperty("spring.data.redis.url", ""));
            if (url.matches()
                    && servers instanceof WithDatabaseIndex used
                    && used.getDatabase() != Integer.parseInt(url.group(2))
                    && (servers instanceof RedisSentinelConfiguration
                            || (servers instanceof RedisStandaloneConfiguration server
                                    && url.group(1).equals(server.getHostName() + ":" + server.getPort())))
                    && !isUrlOverridden()) {
                throw noUri(
                        "spring.data.redis.url names database " + url.group(2) + ", but the application uses database "
                                + used.getDatabase() + "; Spring Boot reads the URL's database only since 3.5",
                        "set holdfast.uri to " + options.get() + ", where running instances lock, and add the login");
            }
        }

        /** Returns whether a bean, such as a service connection, replaces Spring Boot's reading of the properties. */
        private boolean isUrlOverridden() {
            return Stream.of(
                            "org.springframework.boot.autoconfigure.data.redis.RedisConnectionDetails",
                            "org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails")
                    .filter(ApplicationConnections.this::isPresent)
                    .map(name -> ClassUtils.resolveClassName(name, context.getClassLoader()))
                    .anyMatch(type -> context.getBeanProvider(type).stream()
                            .anyMatch(bean ->
                                    !bean.getClass().getName().startsWith(type.getPackageName() + ".Properties")));
        }

        private LockClient open(LettuceSettings settings) {
            requireDatabaseOfUrl(settings.servers(), settings::options);
            LockOptions own = properties.options("redis");
            boolean ownTls = Stream.of("tls", "tls-ca", "tls-cert")
                    .anyMatch(name -> own.option(name).isPresent());
            // The provider's own connections accept more options, such as pool-size and tls-ca.
            if (settings.isSingleServer()
                    && !sslBundle
                    && (ownTls || !settings.hasCustomTls())
                    && isPresent("redis.clients.jedis.Connection")) {
                return openOwnConnections(settings.options(), settings::login, settings.mapsAddresses());
            }
            LettuceConnections lettuce = new LettuceConnections(settings);
            shutdown = lettuce::close;
            // The connections run on the threads of these beans.
            destroyAfterClient(ClientResources.class);
            return openOn(lettuce::provider, own, settings.address(), ORIGIN);
        }
    }

    /** Loaded only if Spring Data MongoDB is present. */
    private final class Mongo {
        LockClient open() {
            // The provider brings the synchronous driver, so Spring Boot gives a reactive application a MongoTemplate
            // too. That template points to localhost if the application configures its reactive client in code.
            if (isPresent("com.mongodb.reactivestreams.client.MongoClient")) {
                throw noUri("the reactive MongoDB driver is on the class path, and its client cannot be reused");
            }
            // Spring Boot's MongoClient bean is unused if the application's template has a client of its own.
            MongoTemplate template = exactly(MongoTemplate.class, bean(MongoTemplate.class));
            var factory = exactly(SimpleMongoClientDatabaseFactory.class, template.getMongoDatabaseFactory());
            // Spring Data MongoDB 4 has no public getter for the client.
            Object client = new DirectFieldAccessor(factory).getPropertyValue("mongoClient");
            if (!(client instanceof MongoClient mongo) || client instanceof Advised) {
                throw noUri("the application's MongoClient is a proxy, whose servers may differ per tenant");
            }
            String database = factory.getMongoDatabase().getName();
            destroyAfterClient(MongoTemplate.class);
            return openOn(
                    () -> MongoLockProvider.on(mongo, database),
                    properties.options("mongodb"),
                    "the database " + database,
                    "the application's MongoTemplate");
        }

        private <T> T exactly(Class<T> type, Object object) {
            if (object.getClass() != type) {
                throw noUri(object.getClass().getName() + " is not a plain " + type.getSimpleName()
                        + ", so its database may differ per tenant");
            }
            return type.cast(object);
        }
    }
}
