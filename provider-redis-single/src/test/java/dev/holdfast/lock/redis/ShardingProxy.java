package dev.holdfast.lock.redis;

import static dev.holdfast.lock.testing.redis.ResponseProxy.read;

import dev.holdfast.lock.redis.client.HashSlots;
import dev.holdfast.lock.testing.Background;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Imitates a hosted service that puts shards behind one endpoint. It sends a script to the shard of its keys, rejects a
 * script without keys or with keys of several slots, and merges SCAN. Other commands go to the first shard. It supports
 * no subscriptions.
 */
final class ShardingProxy implements AutoCloseable {
    private final ServerSocket listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    private final List<Integer> shards;

    /** Starts a proxy to the servers at these ports. */
    ShardingProxy(Integer... shards) throws IOException {
        this.shards = List.of(shards);
        var unused = Background.start(() -> {
            while (true) {
                Socket client = listener.accept();
                var unusedSession = Background.start(() -> serve(client));
            }
        });
    }

    int port() {
        return listener.getLocalPort();
    }

    private Void serve(Socket client) throws IOException {
        List<Socket> servers = new ArrayList<>();
        try (client) {
            for (int port : shards) {
                servers.add(new Socket(InetAddress.getLoopbackAddress(), port));
            }
            InputStream requests = new BufferedInputStream(client.getInputStream());
            while (true) {
                List<String> words = new ArrayList<>();
                String request = read(requests, words);
                client.getOutputStream().write(respond(request, words, servers).getBytes(StandardCharsets.ISO_8859_1));
            }
        } finally {
            for (Socket server : servers) {
                server.close();
            }
        }
    }

    private static String respond(String request, List<String> words, List<Socket> servers) throws IOException {
        return switch (words.get(0)) {
            case "EVAL", "EVALSHA" -> {
                List<Integer> slots = words.subList(3, 3 + Integer.parseInt(words.get(2))).stream()
                        .map(HashSlots::slot)
                        .distinct()
                        .toList();
                if (slots.size() != 1) {
                    yield slots.isEmpty()
                            ? "-ERR Lua scripts without any input keys are not supported.\r\n"
                            : "-ERR CROSSSLOT Keys in request don't hash to the same slot\r\n";
                }
                yield call(servers.get(slots.get(0) * servers.size() / HashSlots.COUNT), request, new ArrayList<>());
            }
            case "SCAN" -> scan(request, servers);
            case "CONFIG", "WAIT", "SUBSCRIBE" -> "-ERR unknown command\r\n";
            default -> call(servers.get(0), request, new ArrayList<>());
        };
    }

    /** Expects that the keys of each shard fit on one page. */
    private static String scan(String request, List<Socket> servers) throws IOException {
        List<String> keys = new ArrayList<>();
        for (Socket server : servers) {
            List<String> page = new ArrayList<>();
            call(server, request, page);
            keys.addAll(page.subList(1, page.size()));
        }
        return keys.stream()
                .map(key -> "$" + key.length() + "\r\n" + key + "\r\n")
                .collect(Collectors.joining("", "*2\r\n$1\r\n0\r\n*" + keys.size() + "\r\n", ""));
    }

    private static String call(Socket server, String request, List<String> strings) throws IOException {
        server.getOutputStream().write(request.getBytes(StandardCharsets.ISO_8859_1));
        return read(server.getInputStream(), strings);
    }

    @Override
    public void close() throws IOException {
        listener.close();
    }
}
