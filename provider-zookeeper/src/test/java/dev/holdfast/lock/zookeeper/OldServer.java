package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.testing.Background;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.concurrent.Semaphore;
import javax.security.sasl.SaslException;
import org.apache.zookeeper.server.Request;
import org.apache.zookeeper.server.persistence.FileTxnSnapLog;
import org.apache.zookeeper.server.quorum.QuorumPeer;
import org.apache.zookeeper.server.quorum.QuorumPeerMain;

/** The main class of a server of {@link OldEnsemble}. Its arguments are the configuration file and a {@link Log}. */
final class OldServer extends QuorumPeerMain {
    enum Log {
        WORKING,
        /** No write to the transaction log returns, as on a disk that is too slow to finish before a crash. */
        STALLED
    }

    private final Log log;

    private OldServer(Log log) {
        this.log = log;
    }

    public static void main(String[] arguments) {
        // The standard input ends if the test's JVM dies.
        var unused = Background.start(System.in::read)
                .thenRun(() -> Runtime.getRuntime().halt(0));
        try {
            new OldServer(Log.valueOf(arguments[1])).initializeAndRun(new String[] {arguments[0]});
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    @Override
    protected QuorumPeer getQuorumPeer() throws SaslException {
        return new QuorumPeer() {
            @Override
            public void setTxnFactory(FileTxnSnapLog files) {
                File directory = files.getSnapDir().getParentFile();
                super.setTxnFactory(log == Log.STALLED ? stalledLog(directory) : files);
            }
        };
    }

    private static FileTxnSnapLog stalledLog(File directory) {
        try {
            return new FileTxnSnapLog(directory, directory) {
                @Override
                public boolean append(Request request) {
                    new Semaphore(0).acquireUninterruptibly();
                    return false;
                }
            };
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
