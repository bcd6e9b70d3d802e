package dev.holdfast.spring.transactions;

import static org.assertj.core.api.Assertions.catchThrowable;

import jakarta.persistence.EntityManager;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.assertj.core.api.SoftAssertions;
import org.hibernate.Hibernate;
import org.hibernate.engine.spi.SessionFactoryImplementor;
import org.hibernate.persister.entity.EntityPersister;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.orm.ObjectOptimisticLockingFailureException;

/**
 * Uses every entity of Hibernate's own test models under a lock. A program that works without the lock must work with
 * it, and a find or query must be refused after a rival's change of any attribute.
 */
abstract class HibernateModelsContract extends EntityFixture {
    private static final long SEED = 1;

    /** The documented limit: a column transformer stores another value than the session has saved. */
    private static final String TRANSFORMED = "stale: heightInches";

    private enum Use {
        UPDATE,
        SHRINK_COLLECTIONS,
        DELETE
    }

    /** Tells how the locked method gets the entity. The last is a find of an entity that the session has saved. */
    private enum Source {
        FIND,
        QUERY,
        ARGUMENT,
        SAVED
    }

    /** The counts keep a fault of the test's own, such as a rival that changes nothing, from passing for a success. */
    @Timeout(600)
    @ParameterizedTest
    @CsvSource({
        "animal, 11, 110, 80",
        "contacts, 1, 12, 6",
        "gambit, 24, 280, 95",
        "helpdesk, 3, 36, 10",
        "retail, 9, 108, 22",
        "userguide, 9, 100, 25",
        "userguide/tooling, 3, 36, 6"
    })
    void anEntityIsRefusedAfterARivalsChangeAndOnlyThen(String name, int types, int programs, int rivals)
            throws Exception {
        SoftAssertions softly = new SoftAssertions();
        List<Trial> trials = new ArrayList<>();
        try (HibernateModel model = new HibernateModel(name, database.create(), SEED)) {
            for (Class<?> type : model.classes) {
                if (!Modifier.isAbstract(type.getModifiers())) {
                    Trial trial = new Trial(model, type, softly);
                    trial.runCorrectPrograms();
                    trial.runRivals();
                    trials.add(trial);
                }
            }
        }
        softly.assertThat(trials).hasSizeGreaterThanOrEqualTo(types);
        softly.assertThat(trials.stream().mapToInt(trial -> trial.committed).sum())
                .isGreaterThanOrEqualTo(programs);
        softly.assertThat(trials.stream().mapToInt(trial -> trial.rivals).sum()).isGreaterThanOrEqualTo(rivals);
        softly.assertAll();
    }

    /** The programs for one entity class. Each runs on new rows. */
    private final class Trial {
        private final HibernateModel model;
        private final Class<?> type;
        private final SoftAssertions softly;
        private final EntityPersister persister;
        private int committed;
        private int rivals;

        Trial(HibernateModel model, Class<?> type, SoftAssertions softly) {
            this.model = model;
            this.type = type;
            this.softly = softly;
            persister = model.factory
                    .unwrap(SessionFactoryImplementor.class)
                    .getMappingMetamodel()
                    .getEntityDescriptor(type);
        }

        void runCorrectPrograms() {
            for (Use use : Use.values()) {
                for (Source source : Source.values()) {
                    Throwable failure = catchThrowable(() -> run(use, source, app::run));
                    if (failure == null) {
                        committed++;
                    } else if (!(source == Source.SAVED && failure.toString().contains(TRANSFORMED))
                            && worksWithoutLock(use, source)) {
                        softly.fail(use + " of " + type.getSimpleName() + " from " + source, failure);
                    }
                }
            }
        }

        /** Some entities cannot be deleted while their children exist. */
        private boolean worksWithoutLock(Use use, Source source) {
            return catchThrowable(() -> run(use, source, Work::run)) == null;
        }

        private void run(Use use, Source source, Around lock) throws Exception {
            List<Object> ids = store(source == Source.SAVED ? 0 : source == Source.QUERY ? 2 : 1);
            model.inSession((session, filler) -> {
                List<Object> early = source == Source.SAVED
                        ? List.of(filler.persist(type))
                        : ids.stream().map(id -> load(session, filler, id)).toList();
                session.getTransaction().commit();
                session.getTransaction().begin();
                lock.run(() -> {
                    Object entity = switch (source) {
                        case FIND, SAVED -> load(session, filler, idOf(early.get(0)));
                        case QUERY -> items.returning(early).get(0);
                        case ARGUMENT -> early.get(0);
                    };
                    apply(use, entity, session, filler);
                    session.getTransaction().commit();
                });
            });
        }

        private void apply(Use use, Object entity, EntityManager session, ModelFiller filler) {
            if (use == Use.DELETE) {
                session.remove(entity);
                return;
            }
            for (int i = 0; i < persister.getPropertyTypes().length; i++) {
                if (persister.getPropertyTypes()[i].isCollectionType() == (use == Use.SHRINK_COLLECTIONS)) {
                    filler.change(entity, i);
                }
            }
        }

        void runRivals() throws Exception {
            for (int i = 0; i < persister.getPropertyTypes().length; i++) {
                runRival(i);
            }
        }

        private void runRival(int attribute) throws Exception {
            List<Object> ids = store(2);
            model.inSession((session, filler) -> {
                List<Object> early =
                        ids.stream().map(id -> load(session, filler, id)).toList();
                if (rivalChanges(ids.get(1), attribute)) {
                    rivals++;
                    for (Work read :
                            List.<Work>of(() -> items.returning(early), () -> session.find(type, ids.get(1)))) {
                        softly.assertThatThrownBy(
                                        () -> app.run(read),
                                        "%s.%s",
                                        type.getSimpleName(),
                                        persister.getPropertyNames()[attribute])
                                .isInstanceOf(ObjectOptimisticLockingFailureException.class);
                    }
                }
                session.getTransaction().rollback();
            });
        }

        private boolean rivalChanges(Object id, int attribute) throws Exception {
            AtomicBoolean changed = new AtomicBoolean();
            model.inSession((session, filler) -> changed.set(filler.change(load(session, filler, id), attribute)));
            return changed.get();
        }

        /** Returns the IDs of new entities. */
        private List<Object> store(int count) throws Exception {
            List<Object> stored = new ArrayList<>();
            model.inSession((session, filler) -> {
                while (stored.size() < count) {
                    stored.add(filler.persist(type));
                }
            });
            return stored.stream().map(this::idOf).toList();
        }

        private Object load(EntityManager session, ModelFiller filler, Object id) {
            Object entity = Hibernate.unproxy(session.find(type, id));
            filler.initialize(entity);
            return entity;
        }

        private Object idOf(Object entity) {
            return model.factory.getPersistenceUnitUtil().getIdentifier(entity);
        }
    }
}
