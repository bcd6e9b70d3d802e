package dev.holdfast.lock.spi;

import dev.holdfast.lock.spi.PemFiles.Source;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.List;
import javax.net.ssl.ManagerFactoryParameters;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.TrustManagerFactorySpi;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/** Trusts the authorities that the file of {@code tls-ca} contains at the time of each handshake. */
final class ReloadingTrust extends X509ExtendedTrustManager {
    private final ReloadedFiles<X509ExtendedTrustManager> authorities;

    private ReloadingTrust(String file) throws IOException, GeneralSecurityException {
        authorities = new ReloadedFiles<>(List.of(Source.ofCertificates(file)), contents -> (X509ExtendedTrustManager)
                fixed(PemFiles.trustStore(contents.get(0))).getTrustManagers()[0]);
    }

    /** Returns a factory for the file, or for the JVM's trust store if the file name is empty. */
    static TrustManagerFactory factory(String file) throws IOException, GeneralSecurityException {
        TrustManagerFactory standard = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        if (file.isEmpty()) {
            return fixed(null);
        }
        ReloadingTrust manager = new ReloadingTrust(file);
        TrustManagerFactorySpi spi = new TrustManagerFactorySpi() {
            @Override
            protected void engineInit(KeyStore ignored) {}

            @Override
            protected void engineInit(ManagerFactoryParameters ignored) {}

            @Override
            protected TrustManager[] engineGetTrustManagers() {
                return new TrustManager[] {manager};
            }
        };
        return new TrustManagerFactory(spi, standard.getProvider(), standard.getAlgorithm()) {};
    }

    private static TrustManagerFactory fixed(@Nullable KeyStore store) throws GeneralSecurityException {
        TrustManagerFactory factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        factory.init(store);
        return factory;
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type) throws CertificateException {
        authorities.reload().checkServerTrusted(chain, type);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) throws CertificateException {
        authorities.reload().checkServerTrusted(chain, type, socket);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) throws CertificateException {
        authorities.reload().checkServerTrusted(chain, type, engine);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type) throws CertificateException {
        authorities.reload().checkClientTrusted(chain, type);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) throws CertificateException {
        authorities.reload().checkClientTrusted(chain, type, socket);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) throws CertificateException {
        authorities.reload().checkClientTrusted(chain, type, engine);
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return authorities.reload().getAcceptedIssuers();
    }
}
