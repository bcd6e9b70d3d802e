package sample.locks;

/** Calls a method of its own inside synchronized. */
public final class Guarded {
    private int count;

    /** Counts. */
    public synchronized int next() {
        return increment();
    }

    private int increment() {
        return ++count;
    }
}
