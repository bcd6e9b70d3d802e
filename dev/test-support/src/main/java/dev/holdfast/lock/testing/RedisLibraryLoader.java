package dev.holdfast.lock.testing;

import java.io.IOException;
import java.io.InputStream;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Loads the Redis and Redlock providers with one Redis client library and none of the others, as an application's class
 * path would. All other classes come from the test class path.
 */
public class RedisLibraryLoader extends URLClassLoader {
    private static final List<String> LIBRARIES = List.of("redis.clients.jedis.", "io.lettuce.", "org.redisson.");

    /** Includes Netty, because each copy of Lettuce registers names there that must be unique. */
    private static final List<String> DEFINED_AGAIN =
            List.of("dev.holdfast.lock.redis.", "dev.holdfast.lock.redlock.", "io.netty.");

    /** Creates a loader for the library in this jar. */
    public RedisLibraryLoader(Path jar) throws IOException {
        super(new URL[] {url(jar)}, RedisLibraryLoader.class.getClassLoader());
    }

    /** Adds a dependency of the library that the test class path lacks. */
    public void addDependency(Path jar) throws IOException {
        addURL(url(jar));
    }

    private static URL url(Path jar) throws IOException {
        if (!Files.exists(jar)) {
            throw new IOException(jar + " is missing; run mvn pre-integration-test, with -Pfull for the full tests");
        }
        return jar.toUri().toURL();
    }

    @Override
    protected Class<?> loadClass(String name, boolean resolve) throws ClassNotFoundException {
        synchronized (getClassLoadingLock(name)) {
            Class<?> loaded = findLoadedClass(name);
            if (loaded != null) {
                return loaded;
            }
            if (LIBRARIES.stream().anyMatch(name::startsWith)) {
                return findClass(name);
            }
            return DEFINED_AGAIN.stream().anyMatch(name::startsWith)
                    ? defineAgain(name)
                    : super.loadClass(name, resolve);
        }
    }

    private Class<?> defineAgain(String name) throws ClassNotFoundException {
        try (InputStream in = getParent().getResourceAsStream(name.replace('.', '/') + ".class")) {
            if (in == null) {
                throw new ClassNotFoundException(name);
            }
            byte[] bytes = in.readAllBytes();
            return defineClass(name, bytes, 0, bytes.length);
        } catch (IOException e) {
            throw new ClassNotFoundException(name, e);
        }
    }
}
