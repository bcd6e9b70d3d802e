package dev.holdfast.lock.internal;

import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.TimeUnit;

/**
 * Lets a {@link SynchronousQueue} time out and pass an element once in this JVM, because the first use of each step
 * allocates. If the heap were full by then, an idle worker would die while the queue still lists it, or just after it
 * has received a task, and that task would never run.
 */
final class TaskQueueWarmUp {
    private static volatile boolean done;

    private TaskQueueWarmUp() {}

    static void runOnce() {
        if (done) {
            return;
        }
        SynchronousQueue<Boolean> queue = new SynchronousQueue<>();
        Thread receiver = new Thread(() -> receive(queue), "holdfast-warm-up");
        receiver.setDaemon(true);
        receiver.start();
        while (receiver.isAlive()) {
            if (queue.offer(true)) {
                done = true;
            }
            Thread.onSpinWait();
        }
    }

    private static void receive(SynchronousQueue<Boolean> queue) {
        try {
            new SynchronousQueue<Boolean>().poll(1, TimeUnit.NANOSECONDS);
            queue.poll(1, TimeUnit.MINUTES);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
