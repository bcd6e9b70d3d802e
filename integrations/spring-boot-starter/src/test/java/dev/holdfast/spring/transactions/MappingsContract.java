package dev.holdfast.spring.transactions;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.holdfast.spring.transactions.Mappings.Agent;
import dev.holdfast.spring.transactions.Mappings.Base;
import dev.holdfast.spring.transactions.Mappings.Bookmark;
import dev.holdfast.spring.transactions.Mappings.Bottle;
import dev.holdfast.spring.transactions.Mappings.Cart;
import dev.holdfast.spring.transactions.Mappings.Cell;
import dev.holdfast.spring.transactions.Mappings.Country;
import dev.holdfast.spring.transactions.Mappings.Course;
import dev.holdfast.spring.transactions.Mappings.Cover;
import dev.holdfast.spring.transactions.Mappings.Crate;
import dev.holdfast.spring.transactions.Mappings.Depot;
import dev.holdfast.spring.transactions.Mappings.Draft;
import dev.holdfast.spring.transactions.Mappings.Errand;
import dev.holdfast.spring.transactions.Mappings.Essay;
import dev.holdfast.spring.transactions.Mappings.Exam;
import dev.holdfast.spring.transactions.Mappings.Filing;
import dev.holdfast.spring.transactions.Mappings.Flag;
import dev.holdfast.spring.transactions.Mappings.Folder;
import dev.holdfast.spring.transactions.Mappings.House;
import dev.holdfast.spring.transactions.Mappings.Invoice;
import dev.holdfast.spring.transactions.Mappings.InvoiceLine;
import dev.holdfast.spring.transactions.Mappings.Json.Poster;
import dev.holdfast.spring.transactions.Mappings.Keyword;
import dev.holdfast.spring.transactions.Mappings.Label;
import dev.holdfast.spring.transactions.Mappings.Lesson;
import dev.holdfast.spring.transactions.Mappings.Letter;
import dev.holdfast.spring.transactions.Mappings.Node;
import dev.holdfast.spring.transactions.Mappings.Noted;
import dev.holdfast.spring.transactions.Mappings.NotedCell;
import dev.holdfast.spring.transactions.Mappings.Post;
import dev.holdfast.spring.transactions.Mappings.Product;
import dev.holdfast.spring.transactions.Mappings.Region;
import dev.holdfast.spring.transactions.Mappings.Remark;
import dev.holdfast.spring.transactions.Mappings.Sheet;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.hibernate.Hibernate;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.Version;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.util.ReflectionUtils;

/** With any mapping, an entity from before the lock is refused after a rival's change, and only then. */
abstract class MappingsContract extends EntityFixture {
    /** Stores new rows, and returns the entity that a test uses. */
    interface Seed {
        Noted store() throws Exception;
    }

    @Override
    List<Class<?>> entityHolders() {
        return mapsJson() ? List.of(Mappings.class, Mappings.Json.class) : List.of(Mappings.class);
    }

    private boolean mapsJson() {
        return !(database.isMySql() && Version.getVersionString().startsWith("6."));
    }

    Stream<Named<Seed>> mappings() {
        Stream<Named<Seed>> all = Stream.of(
                Named.of("a base class without an ID", () -> stored(new Product())),
                Named.of("references to visible rows", this::post),
                Named.of("references to hidden rows", () -> hideTargets(post())),
                Named.of("null references", () -> stored(new Post())),
                Named.of("embedded references to hidden rows", this::draft),
                Named.of("a restriction", () -> stored(new Keyword())),
                Named.of("a soft delete", () -> stored(new Label())),
                Named.of("a join column on both sides", this::crate),
                Named.of("a cycle", this::cycle),
                Named.of("natural keys", this::region),
                Named.of("a natural key of two columns", this::house),
                Named.of("derived IDs", this::course),
                Named.of("references to an @IdClass", this::remark),
                Named.of("an @IdClass with a base class", () -> stored(new NotedCell())),
                Named.of("embedded IDs", this::invoice),
                Named.of("generic attributes", this::flag),
                Named.of("a reference to a generic ID", this::essay),
                Named.of("a padded ID", () -> stored(new Depot())),
                Named.of("a read-only column in an embeddable", () -> stored(new Letter())));
        return mapsJson()
                ? Stream.concat(all, Stream.of(Named.of("a JSON embeddable", () -> stored(new Poster()))))
                : all;
    }

    private <T> T stored(T entity, Object... others) throws Exception {
        save(Stream.concat(Stream.of(others), Stream.of(entity)).toArray());
        return entity;
    }

    private Post post() throws Exception {
        Post post = new Post();
        post.keyword = new Keyword();
        post.label = new Label();
        post.country = new Country();
        post.keywords.addAll(List.of(post.keyword, new Keyword()));
        post.labels.addAll(List.of(post.label, new Label()));
        return stored(post, post.country, post.keyword, post.keywords.get(1), post.label, post.labels.get(1));
    }

    private Post hideTargets(Post post) {
        hide(post.keyword, post.label);
        rival.jdbc.update("DELETE FROM country WHERE id = ?", post.country.id);
        return post;
    }

    private void hide(Keyword keyword, Label label) {
        rival.jdbc.update("UPDATE keyword SET deleted = true WHERE id = ?", keyword.id);
        rival.jdbc.update("UPDATE label SET deleted = true WHERE id = ?", label.id);
    }

    private Draft draft() throws Exception {
        Draft draft = new Draft();
        Filing copy = new Filing();
        draft.filing.keyword = new Keyword();
        draft.filing.label = new Label();
        copy.keyword = draft.filing.keyword;
        draft.copies.add(copy);
        stored(draft, draft.filing.keyword, draft.filing.label);
        hide(draft.filing.keyword, draft.filing.label);
        return draft;
    }

    private Crate crate() throws Exception {
        Bottle bottle = new Bottle();
        bottle.crate = new Crate();
        bottle.crate.bottles.add(bottle);
        return stored(bottle.crate);
    }

    private Node cycle() throws Exception {
        Node root = new Node();
        app.calls.write(() -> {
            jpa.persist(root);
            Node child = new Node();
            child.parent = root;
            jpa.persist(child);
            root.children.add(child);
            root.favourite = child;
        });
        return root;
    }

    private Region region() throws Exception {
        Region region = new Region();
        Country other = new Country();
        region.capital = new Country();
        region.countries.addAll(List.of(region.capital, other));
        return stored(region, region.capital, other);
    }

    private Remark remark() throws Exception {
        Remark remark = new Remark();
        Cell other = new Cell();
        remark.cell = new Cell();
        remark.others.add(other);
        return stored(remark, remark.cell, other);
    }

    private Invoice invoice() throws Exception {
        InvoiceLine line = new InvoiceLine();
        line.invoice = new Invoice();
        line.invoice.lines.add(line);
        return stored(line.invoice);
    }

    private House house() throws Exception {
        House house = new House();
        return stored(house, house.street);
    }

    private Course course() throws Exception {
        Lesson lesson = new Lesson();
        Exam exam = new Exam();
        Course course = new Course();
        lesson.course = course;
        exam.course = course;
        course.lessons.add(lesson);
        course.exams.add(exam);
        return stored(course);
    }

    private Flag flag() throws Exception {
        Flag flag = new Flag();
        flag.owner = new Country();
        flag.id = UUID.randomUUID();
        flag.content = "stripes";
        return stored(flag, flag.owner);
    }

    private Essay essay() throws Exception {
        Essay essay = new Essay();
        return stored(essay, essay.author);
    }

    private Folder folder() throws Exception {
        Folder folder = stored(new Folder());
        Sheet sheet = new Sheet();
        Bookmark bookmark = new Bookmark();
        Cover cover = new Cover();
        sheet.folder = folder;
        bookmark.folder = folder;
        cover.folder = folder;
        save(sheet, bookmark, cover);
        return folder;
    }

    private Object idOf(Object entity) {
        return factory.getPersistenceUnitUtil().getIdentifier(entity);
    }

    /** Finds the session's copy of the entity, and loads its collections. */
    @SuppressWarnings("unchecked")
    private <T> T load(T stored) {
        T entity = (T) jpa.find(stored.getClass(), idOf(stored));
        ReflectionUtils.doWithFields(
                stored.getClass(),
                field -> Hibernate.initialize(field.get(entity)),
                field -> Collection.class.isAssignableFrom(field.getType()));
        return entity;
    }

    private void assertGone(Noted stored) throws Exception {
        caller(() -> assertThat(jpa.find(stored.getClass(), idOf(stored))).isNull());
    }

    private void assertNote(Noted stored, String note) throws Exception {
        caller(() -> assertThat(load(stored).note).isEqualTo(note));
    }

    /** Asserts that a find under the lock is refused after the rival's statement, which takes the entity's ID. */
    private void assertFindRefused(Base stored, String change, String sql) throws Exception {
        assertRefused(
                stored.getClass(),
                change,
                () -> caller(() -> {
                    load(stored);
                    rivalRuns(sql, stored.id);
                    locked(() -> load(stored));
                }));
    }

    @ParameterizedTest
    @MethodSource("mappings")
    void anUnchangedEntityCanBeUpdatedAndDeleted(Seed seed) throws Exception {
        for (boolean finds : new boolean[] {true, false}) {
            Noted stored = seed.store();
            caller(() -> {
                Noted argument = load(stored);
                locked(() -> (finds ? load(stored) : argument).note = "mine");
            });
            assertNote(stored, "mine");
            caller(() -> {
                Noted argument = load(stored);
                locked(() -> jpa.remove(finds ? load(stored) : argument));
            });
            assertGone(stored);
        }
    }

    @ParameterizedTest
    @MethodSource("mappings")
    void aQueryIsRefusedOnlyAfterARivalsChange(Seed seed) throws Exception {
        List<Noted> stored = List.of(seed.store(), seed.store());
        request(() -> {
            List<Noted> loaded = stored.stream().map(this::load).toList();
            Work query = () -> assertThat(items.returning(loaded)).hasSize(2);
            locked(query);
            Work.elsewhere(() -> locked(() -> load(stored.get(1)).note = "theirs"));
            assertRefused(stored.get(1).getClass(), "note", () -> locked(query));
        });
    }

    @ParameterizedTest
    @MethodSource("mappings")
    void aDeleteIsRefusedAfterARivalsChange(Seed seed) throws Exception {
        Noted stored = seed.store();
        request(() -> {
            Noted argument = load(stored);
            Work.elsewhere(() -> locked(() -> load(stored).note = "theirs"));
            assertRefused(stored.getClass(), "note", () -> locked(() -> jpa.remove(argument)));
        });
        assertNote(stored, "theirs");
    }

    @Test
    void aReadOnlyColumnThatTheDatabaseHasFilledIsNoChange() throws Exception {
        Letter letter = new Letter();
        request(() -> {
            save(letter);
            locked(() -> load(letter).note = "mine");
        });
        assertNote(letter, "mine");
        assertFindRefused(letter, "stamp.author", "UPDATE letter SET author = 'you' WHERE id = ?");
    }

    @Test
    void findsAChangeInAJsonEmbeddable() throws Exception {
        assumeTrue(mapsJson(), "Hibernate 6 maps no JSON embeddable on MySQL");
        assertFindRefused(
                stored(new Poster()),
                "details.width",
                "UPDATE poster SET details = '{\"colour\": \"red\", \"width\": 2}' WHERE id = ?");
    }

    @Test
    void findsAChangeOfANaturalOrCompositeKey() throws Exception {
        String code = "'" + stored(new Country()).code + "'";
        String grid = "'" + stored(new Cell()).grid + "'";
        assertFindRefused(region(), "capital", "UPDATE region SET capital_code = " + code + " WHERE id = ?");
        assertFindRefused(
                region(), "countries", "INSERT INTO region_country (code, region_id) VALUES (" + code + ", ?)");
        assertFindRefused(remark(), "cell", "UPDATE remark SET cell_grid = " + grid + " WHERE id = ?");
        assertFindRefused(remark(), "others", "UPDATE remark_cell SET others_grid = " + grid + " WHERE remark_id = ?");
    }

    @Test
    void findsANewReferenceToAVisibleRow() throws Exception {
        long label = stored(new Label()).id;
        assertFindRefused(hideTargets(post()), "label", "UPDATE post SET label_id = " + label + " WHERE id = ?");
        assertFindRefused(
                hideTargets(post()), "labels", "INSERT INTO post_label (labels_id, post_id) VALUES (" + label + ", ?)");
        assertFindRefused(draft(), "filing.label", "UPDATE draft SET label_id = " + label + " WHERE id = ?");
    }

    @Test
    void findsARivalsSoftDelete() throws Exception {
        assertFindRefused(stored(new Label()), "its existence", "UPDATE label SET deleted = true WHERE id = ?");
        assertFindRefused(stored(new Keyword()), "deleted", "UPDATE keyword SET deleted = true WHERE id = ?");
        assertFindRefused(folder(), "sheets", "UPDATE sheet SET deleted = true WHERE folder_id = ?");
        assertFindRefused(folder(), "bookmarks", "UPDATE bookmark SET gone = true WHERE folder_id = ?");
    }

    @Test
    void theSessionsOwnSoftDeleteOfATargetIsNoChange() throws Exception {
        Post stored = post();
        caller(() -> {
            load(stored).keyword.deleted = true;
            jpa.flush();
            locked(() -> load(stored).note = "mine");
        });
        assertNote(stored, "mine");
    }

    @Test
    void anArgumentCanBeHiddenAndEmptiedInOneFlush() throws Exception {
        Keyword stored = stored(new Keyword());
        request(() -> {
            Keyword argument = load(stored);
            locked(() -> {
                argument.deleted = true;
                argument.synonyms.clear();
            });
        });
        assertGone(stored);
    }

    @Test
    void anArgumentCanBeFoundAndEmptiedAfterTheFlushThatHidesIt() throws Exception {
        Keyword stored = stored(new Keyword());
        request(() -> {
            Keyword argument = load(stored);
            locked(() -> {
                argument.deleted = true;
                jpa.flush();
                load(stored).synonyms.clear();
            });
        });
        assertGone(stored);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void refusesToRewriteAStaleCollectionOfAnArgumentThatItHides(boolean wasEmpty) throws Exception {
        Keyword stored = new Keyword();
        if (wasEmpty) {
            stored.synonyms.clear();
        }
        save(stored);
        request(() -> {
            Keyword argument = load(stored);
            rivalRuns("INSERT INTO keyword_synonyms (keyword_id, synonyms) VALUES (?, 'theirs')", stored.id);
            assertRefused(
                    Keyword.class,
                    "synonyms",
                    () -> locked(() -> {
                        argument.deleted = true;
                        argument.synonyms = new HashSet<>(Set.of("mine"));
                    }));
        });
    }

    @Test
    void refusesASoftDeleteOfAnArgumentWithAStaleCollection() throws Exception {
        Label stored = stored(new Label());
        request(() -> {
            Label argument = load(stored);
            Work.elsewhere(() -> locked(() -> load(stored).shades.add("theirs")));
            assertRefused(Label.class, "shades", () -> locked(() -> jpa.remove(argument)));
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"UPDATE keyword SET deleted = true WHERE id = ?", "DELETE FROM keyword WHERE id = ?"})
    void refusesToRewriteACollectionWhoseOwnerARivalHasDeleted(String sql) throws Exception {
        Keyword stored = stored(new Keyword());
        request(() -> {
            Keyword argument = load(stored);
            rivalRuns("DELETE FROM keyword_synonyms WHERE keyword_id = ?", stored.id);
            rivalRuns(sql, stored.id);
            assertRefused(Keyword.class, "synonyms", () -> locked(() -> argument.synonyms.add("term")));
        });
    }

    @Test
    void anArgumentCanLoseAnOrphanAndBeDeleted() throws Exception {
        Cart stored = stored(new Cart());
        for (boolean whole : new boolean[] {false, true}) {
            request(() -> {
                Cart argument = load(stored);
                locked(whole ? () -> jpa.remove(argument) : () -> argument.lines.remove(0));
            });
        }
        assertGone(stored);
        assertThat(count("cart_line")).isZero();
    }

    @ParameterizedTest
    @CsvSource({"false, false", "false, true", "true, false", "true, true"})
    void childrenCanBeMovedByTheirOwningSide(boolean inEarlierTransaction, boolean deletesParent) throws Exception {
        Folder from = folder();
        Folder to = stored(new Folder());
        Around session = inEarlierTransaction ? this::request : this::caller;
        session.run(() -> {
            caller(() -> {
                Folder old = load(from);
                old.sheets.get(0).folder = load(to);
                old.bookmarks.get(0).folder = null;
                old.cover.folder = load(to);
                jpa.flush();
            });
            locked(deletesParent ? () -> jpa.remove(load(from)) : () -> load(from).note = "mine");
        });
        assertThat(count("sheet WHERE folder_id = " + to.id)).isOne();
        assertThat(count("folder WHERE id = " + from.id)).isEqualTo(deletesParent ? 0 : 1);
    }

    @Test
    void findsARivalsMoveOfAChild() throws Exception {
        long other = stored(new Folder()).id;
        assertFindRefused(folder(), "sheets", "UPDATE sheet SET folder_id = " + other + " WHERE folder_id = ?");
        assertFindRefused(folder(), "cover", "UPDATE cover SET folder_id = " + other + " WHERE folder_id = ?");
    }

    @Test
    void findsARivalsMoveOfAChildThatTheSessionHasRefreshed() throws Exception {
        Folder from = folder();
        long other = stored(new Folder()).id;
        request(() -> {
            Sheet sheet = load(from).sheets.get(0);
            rivalRuns("UPDATE sheet SET folder_id = ? WHERE id = ?", other, sheet.id);
            assertRefused(
                    Folder.class,
                    "sheets",
                    () -> locked(() -> {
                        jpa.refresh(sheet);
                        load(from);
                    }));
        });
    }

    @Test
    void theSessionsOtherUpdatesOfAChildHideNoRivalsMove() throws Exception {
        Folder from = folder();
        Folder other = stored(new Folder());
        request(() -> {
            Sheet sheet = load(from).sheets.get(0);
            caller(() -> sheet.folder = load(other));
            caller(() -> sheet.folder = load(from));
            rivalRuns("UPDATE sheet SET folder_id = ? WHERE id = ?", other.id, sheet.id);
            assertRefused(
                    Folder.class,
                    "sheets",
                    () -> caller(() -> {
                        jpa.refresh(sheet);
                        sheet.note = "mine";
                        jpa.flush();
                        locked(() -> load(from));
                    }));
        });
    }

    /** A filter applies to queries, but not to a find or a reference. */
    @Test
    void aFilterHidesNoChange() throws Exception {
        Agent agent = new Agent();
        agent.note = "filtered";
        Errand errand = stored(new Errand(), agent);
        request(() -> {
            jpa.unwrap(Session.class).enableFilter("unnoted");
            load(errand);
            rivalRuns("UPDATE errand SET agent_id = ? WHERE id = ?", agent.id, errand.id);
            assertRefused(Errand.class, "agent", () -> locked(() -> load(errand).note = "mine"));
        });
        request(() -> {
            jpa.unwrap(Session.class).enableFilter("unnoted");
            Agent argument = load(agent);
            rivalRuns("INSERT INTO agent_skills (agent_id, skills) VALUES (?, 'theirs')", agent.id);
            assertRefused(Agent.class, "skills", () -> locked(() -> argument.skills.add("mine")));
        });
    }

    @Test
    void aStatelessSessionIsLeftAlone() throws Exception {
        caller(() -> {
            item();
            locked(() -> {});
        });
        Product product = new Product();
        factory.unwrap(SessionFactory.class).inStatelessTransaction(session -> {
            session.insert(product);
            product.note = "imported";
            session.update(product);
        });
        assertNote(product, "imported");
        factory.unwrap(SessionFactory.class).inStatelessTransaction(session -> session.delete(product));
        assertGone(product);
    }
}
