package dev.holdfast.examples;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockEvent;
import dev.holdfast.lock.LockListener;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.LockRequest;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.IntUnaryOperator;

/**
 * Issues 100 coupons, first come, first served. 1,000 requests arrive at four clients and wait for the sale to open. The
 * example then verifies that exactly 100 coupons were issued, in the order that {@code fair=true} promises.
 */
public final class CouponSale {
    static final int COUPONS = 100;
    static final int REQUESTS = 1000;
    static final int CLIENTS = 4;

    private static final LockRequest SALE = LockRequest.of("coupons").waitUpTo(Duration.ofMinutes(2));

    /** The requests that got a coupon. This list stands in for a database table. */
    private final List<Integer> issued = new CopyOnWriteArrayList<>();

    private CouponSale() {}

    /** Runs the sale on the Redis server in the first argument, by default {@code redis://localhost:6379?fair=true}. */
    public static void main(String[] arguments) throws InterruptedException, ExecutionException {
        String uri = arguments.length == 0 ? "redis://localhost:6379?fair=true" : arguments[0];
        // A round-robin load balancer.
        IntUnaryOperator clientOf = request -> request % CLIENTS;
        List<Integer> issued = run(uri, clientOf);
        if (!issued.equals(promisedOrder(clientOf).subList(0, COUPONS))) {
            throw new IllegalStateException(
                    "The coupons were not issued in order; does the URI have fair=true? Requests served: " + issued);
        }
        System.out.println(issued.size() + " coupons for " + REQUESTS + " requests, issued in order to " + issued);
    }

    /** Handles one request. Only the lock keeps another request from coming between the check and the insert. */
    private void handle(LockClient locks, int request) throws InterruptedException {
        locks.run(SALE, lease -> {
            if (issued.size() < COUPONS) {
                issued.add(request);
            }
        });
    }

    /** Sends the requests 1 to 1,000 to the clients that the function selects, and returns those that got a coupon. */
    static List<Integer> run(String uri, IntUnaryOperator clientOf) throws InterruptedException, ExecutionException {
        List<LockClient> clients = new ArrayList<>();
        ExecutorService threads = Executors.newCachedThreadPool();
        try (LockClient organizer = LockProviders.open(uri)) {
            Semaphore arrivals = new Semaphore(0);
            for (int i = 0; i < CLIENTS; i++) {
                clients.add(LockProviders.open(uri));
                clients.get(i).addListener(new LockListener() {
                    @Override
                    public void contended(LockEvent event) {
                        arrivals.release();
                    }
                });
            }
            CouponSale sale = new CouponSale();
            ExecutorCompletionService<Integer> responses = new ExecutorCompletionService<>(threads);
            // The sale is closed while the organizer holds the lock.
            try (Lease closed = organizer.acquire(SALE)) {
                for (int i = 1; i <= REQUESTS; i++) {
                    int request = i;
                    var response = responses.submit(() -> {
                        sale.handle(clients.get(clientOf.applyAsInt(request)), request);
                        return request;
                    });
                    // The next request starts when this one waits, so that the order of arrival is known.
                    while (!arrivals.tryAcquire(1, TimeUnit.SECONDS)) {
                        if (response.isDone()) {
                            throw new IllegalStateException("Request " + response.get() + " did not wait for the lock");
                        }
                    }
                }
            }
            for (int i = 0; i < REQUESTS; i++) {
                responses.take().get();
            }
            return List.copyOf(sale.issued);
        } finally {
            clients.forEach(LockClient::close);
            threads.shutdown();
        }
    }

    /** Returns the promised order: clients take turns in the order of their first requests, each in call order. */
    static List<Integer> promisedOrder(IntUnaryOperator clientOf) {
        Map<Integer, Queue<Integer>> byClient = new LinkedHashMap<>();
        for (int request = 1; request <= REQUESTS; request++) {
            byClient.computeIfAbsent(clientOf.applyAsInt(request), client -> new ArrayDeque<>())
                    .add(request);
        }
        List<Integer> order = new ArrayList<>();
        while (order.size() < REQUESTS) {
            byClient.values().stream().filter(queue -> !queue.isEmpty()).forEach(queue -> order.add(queue.remove()));
        }
        return order;
    }
}
