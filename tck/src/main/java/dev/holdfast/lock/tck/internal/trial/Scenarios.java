package dev.holdfast.lock.tck.internal.trial;

import dev.holdfast.lock.tck.internal.fixture.Action;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.Task;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Runs independent scenarios of one check concurrently, because they spend most of their time waiting. */
public final class Scenarios {
    /** A safeguard only: each step of a scenario has its own limit. */
    private static final Duration LIMIT = Duration.ofMinutes(5);

    private final CheckContext ctx;
    private final List<Task<?>> tasks = new ArrayList<>();

    public Scenarios(CheckContext ctx) {
        this.ctx = ctx;
    }

    public void start(String description, Action scenario) {
        tasks.add(ctx.startTask(description, () -> {
            scenario.run();
            return description;
        }));
    }

    /** Waits for all scenarios, and then throws the failure of the first one that was started and failed. */
    public void await() throws Exception {
        for (Task<?> task : tasks) {
            task.assertEndsWithin(LIMIT);
        }
        for (Task<?> task : tasks) {
            task.get(Duration.ZERO);
        }
        tasks.clear();
    }
}
