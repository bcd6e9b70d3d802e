package dev.holdfast.lock.spi;

import dev.holdfast.lock.spi.PemFiles.Pem;
import dev.holdfast.lock.spi.PemFiles.Source;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.KeyManagerFactorySpi;
import javax.net.ssl.ManagerFactoryParameters;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.X509ExtendedKeyManager;
import org.jspecify.annotations.Nullable;

/**
 * Presents the certificate that the files of {@code tls-cert} and {@code tls-key} contain at the time of each handshake.
 * Each version has its own alias, so a handshake never combines the certificate of one with the key of another.
 */
final class ReloadingIdentity extends X509ExtendedKeyManager {
    /** How many versions stay available to handshakes that have chosen their alias. */
    private static final int KEPT_VERSIONS = 16;

    private final AtomicLong versions = new AtomicLong();
    private final Map<String, X509ExtendedKeyManager> byAlias = new ConcurrentHashMap<>();
    private final ReloadedFiles<Version> pair;

    private record Version(long number, X509ExtendedKeyManager keys) {}

    private ReloadingIdentity(String certificate, String key) throws IOException, GeneralSecurityException {
        pair = new ReloadedFiles<>(List.of(Source.ofCertificates(certificate), Source.ofKey(key)), this::parse);
    }

    /** Returns a factory for the files, or one without a key if the file names are empty. */
    static KeyManagerFactory factory(String certificate, String key) throws IOException, GeneralSecurityException {
        KeyManagerFactory empty = fixed(PemFiles.emptyStore());
        if (certificate.isEmpty()) {
            return empty;
        }
        ReloadingIdentity manager = new ReloadingIdentity(certificate, key);
        KeyManagerFactorySpi spi = new KeyManagerFactorySpi() {
            @Override
            protected void engineInit(KeyStore ignored, char[] password) {}

            @Override
            protected void engineInit(ManagerFactoryParameters ignored) {}

            @Override
            protected KeyManager[] engineGetKeyManagers() {
                return new KeyManager[] {manager};
            }
        };
        return new KeyManagerFactory(spi, empty.getProvider(), empty.getAlgorithm()) {};
    }

    private static KeyManagerFactory fixed(KeyStore store) throws GeneralSecurityException {
        KeyManagerFactory factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        factory.init(store, new char[0]);
        return factory;
    }

    private Version parse(List<Pem> contents) throws IOException, GeneralSecurityException {
        KeyStore store = PemFiles.identityStore("client", contents.get(0), contents.get(1));
        X509ExtendedKeyManager keys = (X509ExtendedKeyManager) fixed(store).getKeyManagers()[0];
        return new Version(versions.incrementAndGet(), keys);
    }

    /** Prefixes an alias of the version's own manager with the version's number. */
    private @Nullable String publish(Version version, @Nullable String alias) {
        if (alias == null) {
            return null;
        }
        String published = version.number() + ":" + alias;
        byAlias.put(published, version.keys());
        byAlias.keySet()
                .removeIf(old -> Long.parseLong(old.substring(0, old.indexOf(':'))) < version.number() - KEPT_VERSIONS);
        return published;
    }

    private static String ownAlias(String published) {
        return published.substring(published.indexOf(':') + 1);
    }

    @Override
    public @Nullable String chooseClientAlias(String[] types, Principal[] issuers, Socket socket) {
        Version version = pair.reload();
        return publish(version, version.keys().chooseClientAlias(types, issuers, socket));
    }

    @Override
    public @Nullable String chooseEngineClientAlias(String[] types, Principal[] issuers, SSLEngine engine) {
        Version version = pair.reload();
        return publish(version, version.keys().chooseEngineClientAlias(types, issuers, engine));
    }

    @Override
    public @Nullable String chooseServerAlias(String type, Principal[] issuers, Socket socket) {
        Version version = pair.reload();
        return publish(version, version.keys().chooseServerAlias(type, issuers, socket));
    }

    @Override
    public @Nullable String chooseEngineServerAlias(String type, Principal[] issuers, SSLEngine engine) {
        Version version = pair.reload();
        return publish(version, version.keys().chooseEngineServerAlias(type, issuers, engine));
    }

    @Override
    public String @Nullable [] getClientAliases(String type, Principal[] issuers) {
        Version version = pair.reload();
        return publishAll(version, version.keys().getClientAliases(type, issuers));
    }

    @Override
    public String @Nullable [] getServerAliases(String type, Principal[] issuers) {
        Version version = pair.reload();
        return publishAll(version, version.keys().getServerAliases(type, issuers));
    }

    /** A version has at most one key. */
    private String @Nullable [] publishAll(Version version, String @Nullable [] aliases) {
        String only = publish(version, aliases == null || aliases.length == 0 ? null : aliases[0]);
        return only == null ? null : new String[] {only};
    }

    @Override
    public X509Certificate @Nullable [] getCertificateChain(@Nullable String alias) {
        X509ExtendedKeyManager keys = alias == null ? null : byAlias.get(alias);
        return alias == null || keys == null ? null : keys.getCertificateChain(ownAlias(alias));
    }

    @Override
    public @Nullable PrivateKey getPrivateKey(@Nullable String alias) {
        X509ExtendedKeyManager keys = alias == null ? null : byAlias.get(alias);
        return alias == null || keys == null ? null : keys.getPrivateKey(ownAlias(alias));
    }
}
