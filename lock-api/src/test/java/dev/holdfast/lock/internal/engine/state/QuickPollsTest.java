package dev.holdfast.lock.internal.engine.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Comparator;
import java.util.IntSummaryStatistics;
import java.util.PriorityQueue;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Simulates clients that loop over one lock, with seeded delays. */
class QuickPollsTest {
    private static final Duration INTERVAL = Duration.ofMillis(100);
    private static final long END = Duration.ofMinutes(2).toNanos();

    private final Random random = new Random(1);

    private static final class Client {
        final QuickPolls polls = new QuickPolls();
        long nextRequestAt;
        int grants;
    }

    @ParameterizedTest
    @CsvSource({"2, 0", "2, 2", "4, 0", "4, 10", "8, 0", "16, 0", "16, 6", "50, 0"})
    void equalClientsGetSimilarShares(int count, int maxIdleMillis) {
        PriorityQueue<Client> clients = new PriorityQueue<>(Comparator.comparingLong(client -> client.nextRequestAt));
        for (int i = 0; i < count; i++) {
            clients.add(new Client());
        }
        long freeAt = 0;
        while (freeAt < END) {
            Client client = clients.remove();
            long now = client.nextRequestAt;
            long roundTrip = randomNanos(3, 5);
            if (now < freeAt) {
                client.nextRequestAt = now + roundTrip + client.polls.pause("x", randomNanos(50, 100), INTERVAL, now);
            } else {
                client.polls.recordGrant("x", now);
                client.grants++;
                freeAt = now + roundTrip + randomNanos(1, 5);
                client.nextRequestAt = freeAt + roundTrip + randomNanos(0, maxIdleMillis);
            }
            clients.add(client);
        }
        IntSummaryStatistics grants =
                clients.stream().mapToInt(client -> client.grants).summaryStatistics();
        assertThat((double) grants.getMin() / grants.getMax()).isGreaterThan(0.6);
    }

    private long randomNanos(long minMillis, long maxMillis) {
        return minMillis * 1_000_000 + (long) (random.nextDouble() * (maxMillis - minMillis) * 1_000_000);
    }
}
