package dev.holdfast.spring;

import dev.holdfast.lock.LeaseLostException;
import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Repeatable;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a bean method under a distributed lock. {@link CurrentLock} gives the method its lease and fencing token.
 *
 * <p>The lock is acquired before the method's transaction begins. It is released when the method has returned, the
 * transactions that it ran in have completed, and any returned {@code CompletionStage} has completed. If a loss is
 * found before a commit, the transaction rolls back and the call throws {@link LeaseLostException}. If it is found
 * later, even by the release, the exception has {@link LeaseLostException#isCommitted()} set. Nested annotated calls are
 * reentrant. A synchronous method also shares its lock with its thread's {@code reentrant()} requests and {@code asLock}
 * views. As with {@code @Transactional}, calls on {@code this} bypass the annotation.
 *
 * <p>A method that returns a {@code Mono} or {@code Flux} acquires the lock for each subscription, and a Kotlin
 * suspending function for each call, without blocking a thread. The lock is held until the work ends or is cancelled.
 * A lost lease cancels the work, which then fails with {@link LeaseLostException}.
 *
 * <p>Several annotations on a method, direct or composed, acquire all their locks together. They must agree on
 * {@link #client}, {@link #fenced}, {@link #onCancel} and {@link #skipIfBusy}, and the shortest {@link #waitUpTo} that
 * is set applies. A composed annotation on a class is refused.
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
     * itself. Several names, or an expression that returns a collection, acquire all locks or none.
     */
    String[] name();

    /**
     * Whether the database rejects this call's commits once another fenced call for the lock has started, even if the
     * lock servers have granted the lock twice. The rejected call rolls back and throws {@link LeaseLostException}.
     *
     * <p>The fence covers the read-write JDBC and JPA transactions of the method's thread, on the database of its
     * transaction manager, which needs the table {@code holdfast_fence}. The method must be blocking, and cannot have
     * {@link #shared} or {@link #permits}.
     *
     * <p>With {@code holdfast.fence.loss-after-commit=log}, a call whose read-write transactions were all verified returns
     * normally even if it has lost its lock.
     */
    boolean fenced() default false;

    /** How long to wait for the lock. The default is 10 s, or zero with {@link #skipIfBusy}. */
    String waitUpTo() default "";

    /** The lease, which is renewed while the lock is held. The default is 30 s. */
    String lease() default "";

    /** How long the lock stays taken after the grant, even if the method returns earlier. */
    String holdAtLeast() default "";

    /** After how long the lease is lost, even if the method is still running. */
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
     * Whether a busy lock skips the method instead of throwing. The method must return void, an Optional, a Mono or a
     * Flux, and the result is then empty. A suspending function must return Unit or a nullable type.
     */
    boolean skipIfBusy() default false;

    /**
     * What a caller's cancellation does to a started {@code Mono} or suspending function. With {@code "finish"}, the work
     * runs to its end under the lock. With {@code "cancel"}, the work is cancelled, and a request in flight can outlast
     * the lock. The default is the property {@code holdfast.on-cancel}, or else to cancel with one warning. A
     * {@code Flux}, and a call in its caller's transaction, are always cancelled.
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
