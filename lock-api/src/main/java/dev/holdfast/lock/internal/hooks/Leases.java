package dev.holdfast.lock.internal.hooks;

import dev.holdfast.lock.Lease;
import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;

/** Creates the leases of the TCK, which no client has granted. */
public final class Leases {
    private static final MethodHandle CONSTRUCTOR = findConstructor();

    private Leases() {}

    /** Returns a lease whose behaviour the source alone determines. */
    public static Lease of(LeaseSource source) {
        try {
            return (Lease) CONSTRUCTOR.invokeExact(source);
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new AssertionError("The constructor of Lease declares no checked exception", e);
        }
    }

    /** The constructor is package-private, because a public one would make {@link LeaseSource} part of the API. */
    private static MethodHandle findConstructor() {
        try {
            return MethodHandles.privateLookupIn(Lease.class, MethodHandles.lookup())
                    .findConstructor(Lease.class, MethodType.methodType(void.class, LeaseSource.class));
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("Lease has no constructor for a LeaseSource", e);
        }
    }
}
