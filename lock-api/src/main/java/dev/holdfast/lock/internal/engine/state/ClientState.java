package dev.holdfast.lock.internal.engine.state;

import dev.holdfast.lock.internal.engine.task.AsyncPools;
import dev.holdfast.lock.internal.engine.task.BackgroundLog;
import dev.holdfast.lock.internal.engine.task.MaintenanceLoop;
import dev.holdfast.lock.internal.event.ListenerRegistry;
import dev.holdfast.lock.spi.TimeSource;

/** The engine components that exist before the backend is open. */
public record ClientState(
        LockTable table,
        ListenerRegistry listeners,
        MaintenanceLoop loop,
        BackgroundLog log,
        ViewHolds views,
        AsyncPools pools,
        QuickPolls quickPolls) {
    public static ClientState create(TimeSource time) {
        MaintenanceLoop loop = new MaintenanceLoop(time);
        BackgroundLog log = new BackgroundLog(time, loop);
        ViewHolds views = new ViewHolds(time, loop, log);
        loop.add(log);
        loop.add(views);
        return new ClientState(
                new LockTable(), new ListenerRegistry(time), loop, log, views, new AsyncPools(time), new QuickPolls());
    }
}
