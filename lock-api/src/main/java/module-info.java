/** One lock API for many backends, and the SPI by which they are found. */
module dev.holdfast.lock {
    requires static transitive org.jspecify;
    // Only the tests use this module. Eclipse ignores an --add-reads option that applies only to tests.
    requires static java.logging;

    exports dev.holdfast.lock;
    exports dev.holdfast.lock.memory;
    exports dev.holdfast.lock.spi;
    exports dev.holdfast.lock.spi.support;
    // Only for Holdfast's own modules. A qualified export would not reach them on the class path, where Maven puts
    // them for the tests of a modular project.
    exports dev.holdfast.lock.internal.hooks;
    exports dev.holdfast.lock.internal.memory;

    uses dev.holdfast.lock.spi.LockProvider;

    provides dev.holdfast.lock.spi.LockProvider with
            dev.holdfast.lock.internal.memory.MemoryLockProvider;
}
