package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.Fault;
import dev.holdfast.lock.tck.internal.catalog.Condition;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.time.Duration;

/** The faults that an {@link InterleavingSweep} injects at each request, which leave its outcome unknown. */
public enum RequestFault {
    /** Discards the held request, so that the servers never execute it. */
    RESET("was hit by a connection reset", Condition.CONNECTION_RESET) {
        @Override
        void inject(CheckContext ctx, TestClient client) {
            client.resetConnections();
        }
    },

    LOST_RESPONSE("lost its response", Condition.LOST_RESPONSE) {
        /** A route drops the response to the next request that it reads, and it has already read the held one. */
        @Override
        int heldRequest(int index) {
            return index - 1;
        }

        @Override
        void inject(CheckContext ctx, TestClient client) {
            client.dropNextReply();
            client.route().deliver();
        }
    },

    /** The response arrives after the lease, when the client may have sent another request on that connection. */
    LATE_RESPONSE("got a late response", Condition.LOST_RESPONSE) {
        @Override
        void inject(CheckContext ctx, TestClient client) {
            client.recordFault(Fault.REPLY_LOST);
            client.addLatency(delay(ctx));
            client.route().deliver();
        }
    };

    private final String description;
    private final Condition condition;

    RequestFault(String description, Condition condition) {
        this.description = description;
        this.condition = condition;
    }

    /** Returns the delay of a late response. */
    static Duration delay(CheckContext ctx) {
        return ctx.lease().plus(CheckContext.SLACK);
    }

    /** Returns the index of the request to hold back for a fault at the given index, or -1 for none. */
    int heldRequest(int index) {
        return index;
    }

    /** Injects the fault while the route holds that request back. */
    abstract void inject(CheckContext ctx, TestClient client);

    Condition condition() {
        return condition;
    }

    @Override
    public String toString() {
        return description;
    }
}
