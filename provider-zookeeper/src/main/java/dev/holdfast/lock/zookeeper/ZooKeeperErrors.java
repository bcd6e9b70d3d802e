package dev.holdfast.lock.zookeeper;

import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.BackendException.Kind;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.KeeperException.Code;
import org.jspecify.annotations.Nullable;

/** Translates ZooKeeper's result codes and timeouts into {@link BackendException}s. */
final class ZooKeeperErrors {
    private ZooKeeperErrors() {}

    /** Returns the exception for an error code from a server or from the client library. */
    static BackendException failed(String servers, String operation, Code code) {
        String message = switch (code) {
            case CONNECTIONLOSS ->
                "The connection to " + servers + " was lost during " + operation + "; the outcome is unknown";
            case SESSIONEXPIRED -> "The session with " + servers + " ended during " + operation;
            default -> servers + " responded to " + operation + " with " + code + remedy(code);
        };
        // ZooKeeper's client has no exception class for this code, and throws if it is asked for one.
        KeeperException cause = code == Code.UNKNOWNSESSION ? null : KeeperException.create(code);
        // A quota has room again when other contenders have left.
        return code == Code.NOTREADONLY || code == Code.QUOTAEXCEEDED
                ? BackendException.transientRefusal(message, cause)
                : new BackendException(kind(code), message, cause);
    }

    private static String remedy(Code code) {
        return switch (code) {
            case NOAUTH -> "; the znodes belong to another user. Put that user and password in the URI";
            case AUTHFAILED -> "; check the user and password";
            case INVALIDACL -> "; creator-only ACLs require a user that the servers accept";
            case NOCHILDRENFOREPHEMERALS -> "; the parent znode is ephemeral. Stop the program that has created it";
            case NONODE -> "; if the connection string has a chroot path, that znode must exist";
            case NOTREADONLY -> "; the server is read-only until it rejoins a quorum";
            case QUOTAEXCEEDED -> "; the quota of the parent znode is exhausted";
            default -> "";
        };
    }

    static Kind kind(Code code) {
        return switch (code) {
            case CONNECTIONLOSS, OPERATIONTIMEOUT, REQUESTTIMEOUT, SESSIONMOVED, SYSTEMERROR -> Kind.UNCLEAR;
            case SESSIONEXPIRED,
                    THROTTLEDOP,
                    NONODE,
                    NODEEXISTS,
                    RUNTIMEINCONSISTENCY,
                    UNKNOWNSESSION,
                    RECONFIGINPROGRESS,
                    NEWCONFIGNOQUORUM -> Kind.UNAVAILABLE;
            default -> Kind.REFUSED;
        };
    }

    /** Returns the exception for a request that was sent but got no response before its deadline. */
    static BackendException timedOut(String servers, String operation) {
        return new BackendException(
                Kind.UNCLEAR, servers + " did not respond to " + operation + " in time; the outcome is unknown", null);
    }

    /** Returns the exception for a lock that does not fit into the session's {@link PathBudget}. */
    static BackendException sessionFull(String servers, int juteMaxBuffer) {
        return new BackendException(
                Kind.REFUSED,
                "The session with " + servers + " holds or waits for too many locks: their paths would exceed "
                        + PathBudget.limit(juteMaxBuffer)
                        + " bytes. A session that outgrows jute.maxbuffer (assumed " + juteMaxBuffer
                        + ", from the option jute-maxbuffer) stops the servers when it ends."
                        + " Spread the locks over several clients that share no session",
                null);
    }

    /** Returns the exception for a failure that a later attempt may not have. */
    static BackendException unavailable(String servers, String reason, @Nullable Throwable cause) {
        return new BackendException(Kind.UNAVAILABLE, servers + ": " + reason, cause);
    }
}
