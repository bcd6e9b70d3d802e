package dev.holdfast.lock.internal.config;

import dev.holdfast.lock.LockConfigurationException;
import dev.holdfast.lock.LockOptions;
import dev.holdfast.lock.internal.Log;
import dev.holdfast.lock.spi.LockProvider;
import java.net.URL;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.ServiceConfigurationError;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Finds providers with {@link ServiceLoader}, selects one by URI scheme, and explains why none or several match. */
public final class ProviderDiscovery {
    /** The scheme of the built-in provider, which a URI without a scheme never selects. */
    private static final String MEMORY_SCHEME = "memory";

    private static final List<String> BUNDLED_SCHEMES =
            Stream.of(KnownBackend.values()).map(KnownBackend::scheme).toList();
    private static final int MAX_FAILURES = 100;

    /** Matches a linkage error about a type of lock-api. Other subpackages belong to providers. */
    private static final Pattern MISSING_API_TYPE = Pattern.compile(
            "(NoClassDefFound|NoSuchMethod|NoSuchField)Error: .*dev[./]holdfast[./]lock[./](spi[./])?[A-Z]");

    private final Map<Class<?>, LockProvider> providers = new LinkedHashMap<>();
    private final List<ClassLoader> loaders = new ArrayList<>();
    private final List<String> loaderDescriptions = new ArrayList<>();
    private final Set<String> loadFailures = new LinkedHashSet<>();
    /** The schemes of providers that were built for another SPI level. */
    private final Set<String> incompatibleSchemes = new LinkedHashSet<>();

    private ProviderDiscovery() {}

    /** Searches the thread's context class loader, and then the class loader of lock-api. */
    public static ProviderDiscovery search() {
        ProviderDiscovery discovery = new ProviderDiscovery();
        ClassLoader context = Thread.currentThread().getContextClassLoader();
        ClassLoader own = ProviderDiscovery.class.getClassLoader();
        if (context == null) {
            discovery.loaderDescriptions.add("no context class loader");
        } else {
            discovery.load(context, "the context class loader ");
        }
        if (own != context) {
            discovery.load(own, "the class loader of lock-api ");
        }
        return discovery;
    }

    /** Returns one provider per class, and logs those that are listed but cannot be used. */
    public List<LockProvider> usableProviders() {
        loadFailures.forEach(failure -> Log.LOGGER.log(System.Logger.Level.WARNING, failure));
        return List.copyOf(providers.values());
    }

    /**
     * Returns the provider for a scheme or alias or, for the empty scheme, the only provider besides {@code memory}.
     *
     * @throws LockConfigurationException unless exactly one provider matches
     */
    public LockProvider select(LockOptions options) {
        String scheme = options.scheme();
        List<LockProvider> candidates = candidates(scheme);
        // Without a scheme, one usable provider is not the only one if others were lost in shading or are incompatible.
        List<String> unlisted = candidates.isEmpty() || scheme.isEmpty() ? unlistedProviders(scheme) : List.of();
        boolean incompatibleMayBeMeant = scheme.isEmpty() && !incompatibleSchemes.isEmpty();
        if (candidates.size() == 1 && unlisted.isEmpty() && !incompatibleMayBeMeant) {
            return candidates.get(0);
        }
        if (incompatibleMayBeMeant || (candidates.isEmpty() && incompatibleSchemes.contains(scheme))) {
            throw new LockConfigurationException(
                    "A provider is incompatible with this lock-api",
                    Stream.concat(loadFailures.stream(), Stream.of(summary())).toList());
        }
        List<String> problems = new ArrayList<>(List.of(remedy(options, candidates), summary()));
        problems.addAll(unlisted);
        problems.addAll(loadFailures);
        throw new LockConfigurationException(
                candidates.isEmpty()
                        ? (scheme.isEmpty() ? "No provider was found" : "No provider for \"" + scheme + "\" was found")
                        : "The provider is ambiguous",
                problems);
    }

    /** Describes the providers that were found and the class loaders that were searched. */
    public String summary() {
        return "found: "
                + providers.values().stream()
                        .map(p -> p.scheme() + " (" + p.getClass().getName() + " in " + SpiLevel.location(p.getClass())
                                + ")")
                        .collect(Collectors.joining(", "))
                + "; searched: " + String.join(", ", loaderDescriptions);
    }

    private List<LockProvider> candidates(String scheme) {
        List<LockProvider> named = providers.values().stream()
                .filter(provider -> scheme.isEmpty()
                        ? !provider.scheme().equals(MEMORY_SCHEME)
                        : provider.scheme().equals(scheme))
                .toList();
        return named.isEmpty()
                ? providers.values().stream()
                        .filter(provider -> provider.aliases().contains(scheme))
                        .toList()
                : named;
    }

    private String remedyForMissingProvider(LockOptions options) {
        String scheme = options.scheme();
        if (scheme.isEmpty()) {
            return "add the jar of a provider, such as " + KnownBackend.REDIS.artifact()
                    + ", or name the scheme memory";
        }
        Optional<KnownBackend> known = KnownBackend.forScheme(scheme);
        if (known.isPresent()) {
            return "add " + known.get().artifact() + " in the version of lock-api, or use one of the schemes found";
        }
        if (scheme.equals("http") || scheme.equals("https")) {
            String hosts = options.hosts(0).stream().map(LockOptions::show).collect(Collectors.joining(","));
            return "the scheme names the backend; for etcd write "
                    + PastedUris.correct(scheme + "://" + hosts).orElse("etcd://host:2379");
        }
        List<String> schemes = Stream.concat(
                        providers.values().stream().map(LockProvider::scheme),
                        Stream.of(KnownBackend.values()).flatMap(backend -> backend.schemes().stream()))
                .toList();
        return Spelling.closest(scheme, schemes)
                        .map(meant -> "did you mean " + meant + "://? Otherwise ")
                        .orElse("") + "use one of the schemes found, or add a third-party provider for \"" + scheme
                + "\" to the class path; the holdfast command takes it as --provider JAR";
    }

    private String remedy(LockOptions options, List<LockProvider> candidates) {
        String scheme = options.scheme();
        if (candidates.isEmpty()) {
            return remedyForMissingProvider(options);
        }
        return scheme.isEmpty()
                ? "several providers could serve a URI without a scheme; name one: "
                        + candidates.stream().map(p -> p.scheme() + ":").collect(Collectors.joining(", "))
                : "several providers claim the scheme \"" + scheme + "\"; keep one of their jars";
    }

    /** A jar that was shaded without merging service files has a provider's marker file but no service entry. */
    private List<String> unlistedProviders(String scheme) {
        if (!scheme.isEmpty() && !loadFailures.isEmpty()) {
            // The provider may be listed and have failed to load.
            return List.of();
        }
        List<String> problems = new ArrayList<>();
        String unaliased =
                KnownBackend.forScheme(scheme).map(KnownBackend::scheme).orElse(scheme);
        for (String expected : scheme.isEmpty() ? BUNDLED_SCHEMES : List.of(unaliased)) {
            URL marker = findResource("META-INF/holdfast/" + expected);
            if (marker != null
                    && providers.values().stream().noneMatch(p -> p.scheme().equals(expected))) {
                problems.add("the provider \"" + expected + "\" is on the class path (" + marker
                        + ") but no META-INF/services/" + LockProvider.class.getName()
                        + " lists it: the jar was shaded without merging service files. With maven-shade-plugin add"
                        + " ServicesResourceTransformer, with Gradle's shadow mergeServiceFiles()");
            }
        }
        return problems;
    }

    private void load(ClassLoader loader, String description) {
        loaders.add(loader);
        loaderDescriptions.add(description + loader);
        Iterator<LockProvider> found =
                ServiceLoader.load(LockProvider.class, loader).iterator();
        // The iterator never gets past a class loader that cannot be read, so failures are limited.
        for (int failures = 0; failures < MAX_FAILURES; failures++) {
            try {
                while (found.hasNext()) {
                    add(found.next());
                }
                return;
            } catch (ServiceConfigurationError | LinkageError e) {
                // ServiceLoader does not wrap errors from loading the class itself, such as a missing library.
                loadFailures.add(describeLoadFailure(e));
            }
        }
    }

    private void add(LockProvider provider) {
        String mismatch = SpiLevel.mismatch(provider);
        if (mismatch == null) {
            providers.putIfAbsent(provider.getClass(), provider);
        } else {
            loadFailures.add(mismatch);
            incompatibleSchemes.add(provider.scheme());
        }
    }

    private static String describeLoadFailure(Error e) {
        String failure = "a listed provider cannot be loaded: "
                + (e instanceof LinkageError ? e.toString() : e.getMessage())
                + (e.getCause() == null ? "" : " (" + e.getCause() + ")");
        return MISSING_API_TYPE.matcher(failure).find()
                ? failure + ", which this holdfast-lock-api (" + SpiLevel.location(SpiLevel.class)
                        + ") does not have: the provider was built for a different version; use the same version of both"
                : failure;
    }

    private @Nullable URL findResource(String resource) {
        for (ClassLoader loader : loaders) {
            URL found = loader.getResource(resource);
            if (found != null) {
                return found;
            }
        }
        return null;
    }
}
