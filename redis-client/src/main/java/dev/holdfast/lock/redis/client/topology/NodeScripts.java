package dev.holdfast.lock.redis.client.topology;

import static dev.holdfast.lock.redis.client.topology.Queries.command;

import dev.holdfast.lock.redis.client.NodeConnector;
import dev.holdfast.lock.redis.client.RedisConnector.Outcome;
import dev.holdfast.lock.redis.client.RedisConnector.Reply;
import dev.holdfast.lock.redis.client.RedisErrors;
import dev.holdfast.lock.redis.client.RedisScript;
import dev.holdfast.lock.redis.client.ScriptCall;
import dev.holdfast.lock.redis.client.ScriptRunner;
import dev.holdfast.lock.spi.BackendException;
import dev.holdfast.lock.spi.TimeSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** Runs scripts on one server, preceded by ASKING or followed by WAIT where that is needed. */
record NodeScripts(ReplicaWait replicas, TimeSource time) {
    /** The calls that share one WAIT. Few enough for a socket's send buffer, so that a write never blocks. */
    private static final int CALLS_PER_WAIT = 32;

    /** Returns a runner for a deployment with one address. */
    ScriptRunner on(NodeConnector node) {
        return new ScriptRunner() {
            @Override
            public Reply run(RedisScript script, long deadline, byte[]... call)
                    throws BackendException, InterruptedException {
                return NodeScripts.this.run(node, script, false, call, deadline);
            }

            @Override
            public List<Outcome> runEach(RedisScript script, List<byte[][]> calls, long deadline)
                    throws InterruptedException {
                return NodeScripts.this.runEach(node, script, calls, deadline);
            }
        };
    }

    Reply run(NodeConnector node, RedisScript script, boolean asking, byte[][] call, long deadline)
            throws BackendException, InterruptedException {
        return !asking && replicas.awaited(node, script, deadline) == 0
                ? node.run(script, deadline, call)
                : exchange(node, script, asking, List.<byte[][]>of(call), deadline)
                        .get(0);
    }

    /** Runs the calls. With WAIT, several calls share one failure, although some of them may have taken effect. */
    List<Outcome> runEach(NodeConnector node, RedisScript script, List<byte[][]> calls, long deadline)
            throws InterruptedException {
        try {
            if (replicas.awaited(node, script, deadline) == 0) {
                return node.runEach(script, calls, deadline);
            }
        } catch (BackendException e) {
            return Collections.nCopies(calls.size(), new Outcome(null, e));
        }
        List<Outcome> outcomes = new ArrayList<>();
        while (outcomes.size() < calls.size()) {
            List<byte[][]> part =
                    calls.subList(outcomes.size(), Math.min(calls.size(), outcomes.size() + CALLS_PER_WAIT));
            try {
                exchange(node, script, false, part, deadline).forEach(reply -> outcomes.add(new Outcome(reply, null)));
            } catch (BackendException e) {
                if (part.size() > 1 && RedisErrors.errorResponse(e).contains("WRONGTYPE")) {
                    // The error concerns one key, and would otherwise cost the other locks all their renewals.
                    for (byte[][] call : part) {
                        outcomes.addAll(runEach(node, script, List.<byte[][]>of(call), deadline));
                    }
                } else {
                    outcomes.addAll(Collections.nCopies(part.size(), new Outcome(null, e)));
                }
            }
        }
        return outcomes;
    }

    private List<Reply> exchange(
            NodeConnector node, RedisScript script, boolean asking, List<byte[][]> calls, long deadline)
            throws BackendException, InterruptedException {
        try {
            return exchange(node, script, asking, calls, false, deadline);
        } catch (BackendException e) {
            if (!RedisErrors.errorResponse(e).startsWith("NOSCRIPT")) {
                throw e;
            }
            return exchange(node, script, asking, calls, true, deadline);
        }
    }

    private List<Reply> exchange(
            NodeConnector node, RedisScript script, boolean asking, List<byte[][]> calls, boolean load, long deadline)
            throws BackendException, InterruptedException {
        List<byte[][]> commands = new ArrayList<>();
        if (asking) {
            commands.add(command("ASKING"));
        }
        int first = commands.size();
        List<ScriptCall> sent = ScriptCall.forEach(script, calls);
        for (ScriptCall call : sent) {
            commands.add(call.command(load && commands.size() == first));
        }
        long sentAt = time.nanoTime();
        List<?> responses = replicas.awaited(node, script, deadline) == 0
                ? node.exchange(script.toString(), commands, script.hasPriority(), deadline)
                : replicas.exchange(node, script, commands, deadline);
        List<Reply> replies = new ArrayList<>();
        for (ScriptCall call : sent) {
            Object result = call.resultIn(responses.get(first + replies.size()));
            if (result == null) {
                node.reconnect();
                throw RedisErrors.wrongResponse(node.toString(), script.toString());
            }
            replies.add(new Reply(result, sentAt));
        }
        return replies;
    }
}
