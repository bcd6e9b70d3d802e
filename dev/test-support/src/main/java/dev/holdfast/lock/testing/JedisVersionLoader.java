package dev.holdfast.lock.testing;

import dev.holdfast.lock.spi.LockProvider;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ServiceLoader;

/** Loads the Redis and Redlock providers with a version of Jedis that the build has copied to {@code target/jedis}. */
public final class JedisVersionLoader extends RedisLibraryLoader {
    private final String hiddenPrefix;

    /** Creates a loader for a complete version. */
    public JedisVersionLoader(String version) throws IOException {
        this(version, "none");
    }

    /** Creates a loader that lacks the Jedis classes whose names start with the prefix. */
    public JedisVersionLoader(String version, String hiddenPrefix) throws IOException {
        super(Path.of("target", "jedis", "jedis-" + version + ".jar"));
        this.hiddenPrefix = hiddenPrefix;
    }

    /** Discovers the provider of a scheme. */
    public LockProvider provider(String scheme) {
        return ServiceLoader.load(LockProvider.class, this).stream()
                .map(ServiceLoader.Provider::get)
                .filter(provider -> provider.scheme().equals(scheme))
                .findFirst()
                .orElseThrow();
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        if (name.startsWith(hiddenPrefix)) {
            throw new ClassNotFoundException(name);
        }
        return super.loadClass(name, resolve);
    }
}
