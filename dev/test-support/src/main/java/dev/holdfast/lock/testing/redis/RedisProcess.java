package dev.holdfast.lock.testing.redis;

import dev.holdfast.lock.tck.ServerNode;
import dev.holdfast.lock.testing.Wait;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;

/** One server or Sentinel of a {@link RedisDeployment}. It keeps no data across a restart. */
public final class RedisProcess implements ServerNode {
    private final RedisHost host;
    private final String name;
    private final int port;
    private final boolean sentinel;

    RedisProcess(RedisHost host, String name, int port, boolean sentinel) {
        this.host = host;
        this.name = name;
        this.port = port;
        this.sentinel = sentinel;
    }

    public int port() {
        return port;
    }

    /** Returns the port for TLS, if the deployment was started with certificates. */
    public int tlsPort() {
        return port + RedisHost.TLS_OFFSET;
    }

    /** Returns the address that the process announces, and at which tests reach it. */
    public InetSocketAddress address() {
        return new InetSocketAddress(InetAddress.getLoopbackAddress(), port);
    }

    /** Returns {@code 127.0.0.1:PORT}. */
    public String hostAndPort() {
        return "127.0.0.1:" + port;
    }

    /**
     * Runs a command, and returns the response as text.
     *
     * @throws IllegalStateException for an error response
     */
    public String call(String... command) {
        return send(command).toString();
    }

    /** Runs a command that responds with a list, and returns the elements as text. */
    public List<String> list(String... command) {
        return ((List<?>) send(command)).stream().map(Object::toString).toList();
    }

    private Object send(String... command) {
        try {
            return Resp.call(address(), 10_000, command);
        } catch (IOException e) {
            throw new UncheckedIOException(this + " did not respond to " + command[0], e);
        }
    }

    /** Returns a field of INFO, or an empty string. */
    public String info(String field) {
        return readInfo()
                .lines()
                .filter(line -> line.startsWith(field + ":"))
                .map(line -> line.substring(field.length() + 1))
                .findFirst()
                .orElse("");
    }

    private String readInfo() {
        try {
            return call("INFO");
        } catch (UncheckedIOException e) {
            // A Sentinel disconnects all clients of a server once, when it changes the server's role.
            return call("INFO");
        }
    }

    /** Returns whether the process is running and considers itself a primary. */
    public boolean isPrimary() {
        return answers() && info("role").equals("master");
    }

    /** Returns whether the process is a running, synchronized replica of the primary. */
    public boolean replicates(RedisProcess primary) {
        return answers()
                && info("master_port").equals(Integer.toString(primary.port))
                && info("master_link_status").equals("up");
    }

    /** Makes a replica miss all later writes, until {@link RedisDeployment#heal()}. It can still be promoted. */
    public void stopReplicating() {
        call("CONFIG", "SET", "masterauth", "wrong");
        call("CLIENT", "KILL", "TYPE", "master");
    }

    @Override
    public String name() {
        return name;
    }

    @Override
    public boolean answers() {
        try {
            return Resp.call(address(), 1000, "PING").equals("PONG");
        } catch (IOException | IllegalStateException e) {
            return false;
        }
    }

    @Override
    public void kill() throws Exception {
        host.shell(signalCommand("KILL"));
        Wait.until(this + " has stopped", () -> !answers());
    }

    @Override
    public void restart() throws Exception {
        host.shell(startCommand());
        awaitResponse();
    }

    @Override
    public void pause() throws Exception {
        host.shell(signalCommand("STOP"));
    }

    @Override
    public void resume() throws Exception {
        host.shell(signalCommand("CONT"));
        awaitResponse();
    }

    void awaitResponse() throws Exception {
        Wait.until(this + " responds", this::answers);
    }

    /** Returns the path of one of the process's files in the container. */
    String file(String extension) {
        return "/tmp/" + port + "." + extension;
    }

    String baseConfig() {
        return """
                port %d
                dir /tmp
                daemonize yes
                protected-mode no
                pidfile %s
                logfile %s
                """.formatted(port, file("pid"), file("log"));
    }

    String startCommand() {
        return "rm -f " + file("rdb") + " && redis-server " + file("conf") + (sentinel ? " --sentinel" : "");
    }

    String signalCommand(String signal) {
        return "kill -" + signal + " $(cat " + file("pid") + ")";
    }

    @Override
    public String toString() {
        return name + " at " + hostAndPort();
    }
}
