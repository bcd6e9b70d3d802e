package dev.holdfast.spring;

import dev.holdfast.lock.LeaseLostException;
import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Repeatable;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a bean method under a distributed lock.
 *
 * <pre>{@code
 * @Transactional
 * @DistributedLock(name = "'sku:' + #sku", fenced = true)
 * public void sell(int sku) {
 *     int stock = jdbc.queryForObject("SELECT stock FROM inventory WHERE sku = ?", Integer.class, sku);
 *     jdbc.update("UPDATE inventory SET stock = ? WHERE sku = ?", stock - 1, sku);
 * }
 * }</pre>
 *
 * <p>A call of {@code sell(42)} acquires the lock {@code sku:42}, runs the transaction, and releases the lock after the
 * commit. If the lock stays busy for 10 s, the call throws {@link dev.holdfast.lock.LockTimeoutException}. With
 * {@link #fenced}, which needs one table, the database rejects the commit of a holder that another has overtaken.
 * {@link CurrentLock} gives the method its lease and fencing token.
 *
 * <p><b>Setup.</b> Add {@code holdfast-spring-boot-starter} and one provider to your build, and name the lock server in
 * a property, such as {@code holdfast.uri=redis://localhost:6379}. Tests can use {@code holdfast.uri=memory:}. As with
 * {@code @Transactional}, a call on {@code this} would bypass the annotation, so startup fails if the starter finds one.
 *
 * <p><b>A scheduled job.</b> With {@code @EnableScheduling}, this job runs on one instance per tick:
 *
 * <pre>{@code
 * @Scheduled(cron = "0 0 * * * *", zone = "UTC")
 * @DistributedLock(name = "hourly-report", skipIfBusy = true)
 * public void sendReport() {
 *     report();
 * }
 * }</pre>
 *
 * <p>The scheduler's call first takes a second lock, the tick's mark, which keeps a late instance out until the next tick. A
 * call by hand takes no mark, and a failed run is not repeated. A repeating job with an exclusive lock must set {@link
 * #skipIfBusy}, or {@link #waitUpTo} to run on each instance in turn. With {@code skipIfBusy}, a job that has no ticks must
 * state {@link #holdAtLeast}.
 *
 * <p><b>Older reads.</b> The call throws {@link IllegalStateException} if it would take a new lock in a caller's
 * transaction that has run a statement at {@code REPEATABLE READ}, MySQL's default. Run that transaction at {@code
 * READ_COMMITTED}.
 *
 * <p><b>Stale entities.</b> Under the lock, a find, repository query or flush throws, and the transaction rolls back, if
 * it uses a Hibernate entity whose row has changed since it was loaded before the lock. Changes by a trigger or the
 * application's own SQL count too. So can the session's own soft delete before the lock, and its removal of a
 * many-to-many link from only the owning side. The check does not compare formulas, read-only columns, large objects,
 * {@code @Any} associations and arrays. It misses a change that looks like a column's rounding or padding, and a new
 * child that the session has already loaded.
 *
 * <p>Finds and queries under the lock bypass the second-level cache. A stateless session and {@code multiLoad} can still
 * read it, and so can a query outside a transaction if the application sets {@code hibernate.cache.query_cache_factory}.
 *
 * <p><b>Transactions.</b> The lock is acquired before the method's transaction begins. It is released when the method
 * has returned, the transactions that it ran in have completed, and any returned {@code CompletionStage} has completed.
 * The server confirms the lease before each commit. After a loss, the transaction rolls back and the call throws {@link
 * LeaseLostException}. A loss after the last commit is only logged and counted.
 *
 * <p>A transaction that the method suspends, as with {@code REQUIRES_NEW}, does not keep the lock. A transaction manager
 * that is not a bean is checked only for a caller's transaction, before the listeners and the flush.
 *
 * <p><b>Nested calls.</b> Nested annotated calls are reentrant, and the durations of the outermost apply. Successive calls
 * in one transaction have their own {@link #holdAtLeast} and {@link #maxHold}, unless they share a permit. A synchronous
 * method also shares its lock with its thread's {@code reentrant()} requests and {@code asLock} views. Inside those, a
 * {@link #fenced} method, or a writing method that returns a future, throws {@link IllegalStateException}. So does such a
 * request or view beside an unfinished future or inside a reactive method. Blocking and reactive calls never reenter each
 * other's locks.
 *
 * <p><b>Results that work later.</b> Startup refuses a method that returns an {@code InputStream} other than a {@code
 * ByteArrayInputStream}, a {@code Stream}, {@code Callable}, {@code WebAsyncTask}, {@code DeferredResult}, {@code
 * ResponseBodyEmitter} or {@code StreamingResponseBody}, also in a {@code ResponseEntity}. The check sees only the declared
 * type, so do not hide such a result in another object, such as an {@code InputStreamResource}.
 *
 * <p><b>Interrupts.</b> An interrupt during the wait throws {@link InterruptedException} if the method declares it, and
 * otherwise {@link IllegalStateException} with the interrupt flag set.
 *
 * <p><b>Reactor and Kotlin.</b> A method that returns a {@code Mono} or {@code Flux} acquires the lock for each
 * subscription, and a suspending function for each call, without blocking a thread. The lock is held until the work
 * ends; see {@link #onCancel}. A lost lease cancels the work, which then fails with {@link LeaseLostException}. A nested
 * call reenters through the Reactor context, even while other nested calls run. A subscriber's {@code onErrorContinue}
 * does not apply inside the method, but around a caller's transaction it makes Spring ignore the check of the lease.
 *
 * <p><b>Several locks.</b> Several annotations on a method, direct or composed, acquire all their locks together. They
 * must agree on {@link #client}, {@link #fenced}, {@link #onCancel} and {@link #skipIfBusy}, and the shortest
 * {@link #waitUpTo} that is set applies. A composed annotation on a class is refused. A bean method's own annotation
 * replaces one that it would inherit.
 *
 * <p>Durations are written as in URIs, such as {@code 500ms}, {@code 1m30s} or {@code PT5S}. All text attributes accept
 * {@code ${…}} placeholders.
 */
@Documented
@Repeatable(DistributedLock.List.class)
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface DistributedLock {
    /**
     * The lock name. Text with {@code #}, {@code '} or {@code (} is a SpEL expression over the method's arguments and
     * the application's beans, such as {@code "'sku:' + #sku"} or {@code "@keys.of(#order)"}; any other text is the name
     * itself. Several names, or an expression that returns a collection, acquire all locks or none. Write {@code #p0}
     * for the first argument if you compile without {@code -parameters}.
     */
    String[] name();

    /**
     * Whether the database rejects this call's commits once another fenced call for the lock has started, even if the
     * lock servers have granted the lock twice. The rejected call rolls back and throws {@link LeaseLostException}.
     * <b>Set this attribute on every method that writes under the lock</b>: a holder without it is not rejected, and
     * rejects no one.
     *
     * <p>The fence covers the read-write JDBC and JPA transactions of the method's thread, on the database of its
     * transaction manager. It does not cover auto-commit writes, so the method needs {@code @Transactional} or a
     * transaction inside it. A call that returns without a read-write transaction throws {@link IllegalStateException}.
     * The method must be blocking, and cannot have {@link #shared} or {@link #permits}.
     *
     * <p>The database must be PostgreSQL, MySQL, MariaDB or H2, and needs this table. Create it in a migration, or set
     * {@code holdfast.fence.initialize-schema=always}.
     *
     * <pre>
     * CREATE TABLE IF NOT EXISTS holdfast_fence (
     *     lock_key VARCHAR(64) NOT NULL PRIMARY KEY, claim_id VARCHAR(100) NOT NULL);
     * </pre>
     *
     * <ul>
     *   <li>A read-only transaction is not checked, although some drivers let it write. Neither is one that the method
     *       begins with a manager that is not a bean.
     *   <li>If the data source routes by tenant, create the table in each database, choose the route before the lock, and
     *       set {@code holdfast.fence.initialize-schema=never}.
     *   <li>If Hibernate selects a schema per tenant, give each tenant a view: {@code CREATE VIEW acme.holdfast_fence AS
     *       SELECT * FROM public.holdfast_fence}.
     *   <li>A claim that fails in a caller's transaction throws, even with {@link #skipIfBusy}, and that transaction cannot
     *       commit. Size the pool above the number of callers that wait inside transactions.
     *   <li>The claim fails if a read-only caller without a transaction already has a replica's connection. Give the caller
     *       a transaction, and the method {@code REQUIRES_NEW}.
     *   <li>Begin no read-write transaction in a callback during the commit. It can wait for a rival's statement, or fail.
     * </ul>
     */
    boolean fenced() default false;

    /** How long to wait for the lock. The default is 10 s, or zero with {@link #skipIfBusy}. */
    String waitUpTo() default "";

    /**
     * How long a call that does not wait {@linkplain dev.holdfast.lock.LockRequest#retryFor retries during an outage}. A
     * busy lock still ends the call at once. The method needs one name, and no wait or {@link #permits}. A cron job with
     * {@link #skipIfBusy} outlasts a short outage without it.
     */
    String retryFor() default "";

    /** The lease, which is renewed while the lock is held. The default is 30 s. */
    String lease() default "";

    /**
     * How long the lock stays taken after the grant, even if the method returns earlier. A method with {@link #skipIfBusy}
     * must state it, if only as {@code "0s"}, if it has a {@code fixedRate} or {@code fixedDelay}, or if a scheduled method
     * without a lock calls it.
     */
    String holdAtLeast() default "";

    /**
     * After how long the lease is lost, even if the method is still running. The method is not stopped, so choose a
     * time that is longer than its slowest run.
     */
    String maxHold() default "";

    /**
     * How many calls may run at once, from 1 to 64. Above 1, the call takes one of that many
     * {@linkplain dev.holdfast.lock.LockRequest#permits permits} and can have only one name. Nested calls share the permit.
     */
    int permits() default 1;

    /**
     * Whether the method only reads, and so holds the lock {@linkplain dev.holdfast.lock.LockRequest#shared() together
     * with other readers}. This excludes {@link #permits} and {@link #holdAtLeast}. A call that needs the lock
     * exclusively, while its caller or its transaction holds it shared, throws {@link IllegalStateException} at once.
     */
    boolean shared() default false;

    /**
     * Whether a busy lock skips the method instead of throwing. A cron job then runs once per tick. The method must return
     * void, an Optional, a {@code CompletableFuture<Void>}, a Mono or a Flux, and the result is then empty or complete. A
     * suspending function must return Unit or a nullable type. Skipped calls are logged at {@code INFO}. A job with {@link
     * #permits} or {@link #shared} takes no marks for its ticks, and neither does one on {@code memory:}.
     */
    boolean skipIfBusy() default false;

    /**
     * What a caller's cancellation does to a started {@code Mono} or suspending function. With {@code "finish"}, the work
     * runs to its end under the lock. With {@code "cancel"}, the work is cancelled, and a request in flight can outlast
     * the lock. The default is the property {@code holdfast.on-cancel}. Without either, a method with a transaction is
     * cancelled and rolled back, and any other may finish for 30 s. A {@code Flux}, and a call in its caller's transaction,
     * are always cancelled.
     */
    String onCancel() default "";

    /** The name of the {@code LockClient} bean. The default is the application's only or primary client. */
    String client() default "";

    /** Holds repeated annotations. */
    @Documented
    @Retention(RetentionPolicy.RUNTIME)
    @Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
    @interface List {
        /** The annotations. */
        DistributedLock[] value();
    }
}
