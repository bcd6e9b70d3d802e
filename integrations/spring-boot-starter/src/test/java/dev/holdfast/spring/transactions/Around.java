package dev.holdfast.spring.transactions;

/** A way to run work, as under a lock. */
interface Around {
    void run(Work work) throws Exception;
}
