package dev.holdfast.spring.internal.entity;

import jakarta.persistence.CacheRetrieveMode;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import org.hibernate.CacheMode;
import org.hibernate.SessionEventListener;
import org.hibernate.boot.Metadata;
import org.hibernate.boot.spi.BootstrapContext;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.engine.spi.SessionImplementor;
import org.hibernate.event.service.spi.EventListenerRegistry;
import org.hibernate.event.spi.EventType;
import org.hibernate.integrator.spi.Integrator;
import org.hibernate.service.spi.SessionFactoryServiceRegistry;
import org.jspecify.annotations.Nullable;

/**
 * Makes a session read rows instead of the second-level cache while its thread holds a lock. The cache can lack the
 * previous holder's commit, if that holder was another instance. Writes still reach the cache. Thread-safe.
 *
 * <p>A session can open under a lock or outlive it, and another thread can release the lock. The session's mode is
 * therefore adjusted when it is used: at each load, and, for cached queries, when a lock is granted or a transaction
 * begins. Hibernate finds this class as a service, so that the first load of a new session is seen too.
 */
public final class CacheBypass implements Integrator {
    /** A find takes its mode from this property, and other reads take it from the session's cache mode. */
    private static final String RETRIEVE_MODE = "jakarta.persistence.cache.retrieveMode";

    /** Tells for each lock of the thread whether it is still held, newest first. */
    private static final ThreadLocal<@Nullable Deque<BooleanSupplier>> LOCKS = new ThreadLocal<>();

    /** The open sessions that have run under a lock. */
    private static final Map<SessionImplementor, Mode> MODES = new ConcurrentHashMap<>();

    private static volatile boolean anyFactoryCaches;

    @Override
    public void integrate(Metadata metadata, BootstrapContext bootstrap, SessionFactoryImplementor factory) {
        var options = factory.getSessionFactoryOptions();
        if (options.isSecondLevelCacheEnabled() || options.isQueryCacheEnabled()) {
            anyFactoryCaches = true;
            EventListenerRegistry events = factory.getServiceRegistry().requireService(EventListenerRegistry.class);
            events.prependListeners(EventType.LOAD, (event, type) -> adjust(event.getSession()));
            events.prependListeners(EventType.INIT_COLLECTION, event -> adjust(event.getSession()));
        }
    }

    @Override
    public void disintegrate(SessionFactoryImplementor factory, SessionFactoryServiceRegistry services) {}

    /** Notes a new lock of the current thread. */
    public static void locked(BooleanSupplier held) {
        if (anyFactoryCaches) {
            Deque<BooleanSupplier> locks = isUnderLock() ? Objects.requireNonNull(LOCKS.get()) : new ArrayDeque<>();
            boolean sizeIsPowerOfTwo = Integer.bitCount(locks.size()) == 1;
            if (sizeIsPowerOfTwo) {
                // Locks that end out of order are dropped only now and then, because a transaction can keep thousands.
                locks.removeIf(lock -> !lock.getAsBoolean());
            }
            locks.push(held);
            LOCKS.set(locks);
        }
    }

    /** Begins or ends the bypass, if the thread's resource is a Hibernate session. */
    public static void adjustResource(@Nullable Object resource) {
        SessionImplementor session = anyFactoryCaches ? StaleEntities.sessionOf(resource) : null;
        if (session != null) {
            adjust(session);
        }
    }

    private static void adjust(SessionImplementor session) {
        if (!session.isOpen()) {
            // With JTA, a closed session still flushes, but takes no properties.
            return;
        }
        if (isUnderLock()) {
            MODES.computeIfAbsent(session, Mode::of).bypass();
        } else {
            Mode mode = MODES.get(session);
            if (mode != null) {
                mode.restore();
            }
        }
    }

    static boolean isUnderLock() {
        Deque<BooleanSupplier> locks = LOCKS.get();
        while (locks != null && !locks.isEmpty()) {
            if (locks.getFirst().getAsBoolean()) {
                return true;
            }
            locks.pop();
        }
        LOCKS.remove();
        return false;
    }

    /** Switches one session. Only the session's thread uses it. */
    @SuppressWarnings("serial")
    private static final class Mode implements SessionEventListener {
        private final SessionImplementor session;
        private @Nullable Runnable undo;

        private Mode(SessionImplementor session) {
            this.session = session;
        }

        static Mode of(SessionImplementor session) {
            Mode mode = new Mode(session);
            session.getEventListenerManager().addListener(mode);
            return mode;
        }

        void bypass() {
            if (undo == null) {
                Object property = session.getProperties().getOrDefault(RETRIEVE_MODE, CacheRetrieveMode.USE);
                CacheMode mode = session.getCacheMode();
                undo = () -> set(property, mode);
                set(CacheRetrieveMode.BYPASS, CacheMode.fromJpaModes(CacheRetrieveMode.BYPASS, mode.getJpaStoreMode()));
            }
        }

        void restore() {
            if (undo != null) {
                undo.run();
                undo = null;
            }
        }

        private void set(Object property, CacheMode mode) {
            session.setProperty(RETRIEVE_MODE, property);
            session.setCacheMode(mode);
        }

        @Override
        public void end() {
            MODES.remove(session);
        }
    }
}
