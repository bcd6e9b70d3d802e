package dev.holdfast.spring.transactions;

import jakarta.persistence.CascadeType;
import jakarta.persistence.Column;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.EmbeddedId;
import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.JoinTable;
import jakarta.persistence.ManyToMany;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.MappedSuperclass;
import jakarta.persistence.MapsId;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OneToOne;
import jakarta.persistence.OrderColumn;
import jakarta.persistence.Table;
import jakarta.persistence.UniqueConstraint;
import java.io.Serializable;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import org.hibernate.annotations.Filter;
import org.hibernate.annotations.FilterDef;
import org.hibernate.annotations.JdbcTypeCode;
import org.hibernate.annotations.NotFound;
import org.hibernate.annotations.NotFoundAction;
import org.hibernate.annotations.SQLDelete;
import org.hibernate.annotations.SQLRestriction;
import org.hibernate.annotations.SoftDelete;
import org.hibernate.type.SqlTypes;
import org.jspecify.annotations.NullUnmarked;
import org.springframework.data.jpa.domain.AbstractPersistable;

/** The entities of {@link MappingsContract}. Most have a base class without an ID, as for auditing. */
@NullUnmarked
final class Mappings {
    private Mappings() {}

    @MappedSuperclass
    static class Noted {
        String note;
    }

    @MappedSuperclass
    static class Base extends Noted {
        @Id
        @GeneratedValue(strategy = GenerationType.IDENTITY)
        Long id;
    }

    @Embeddable
    record Money(BigDecimal amount, int digits) {}

    @Entity(name = "product")
    static class Product extends Noted {
        @Id
        @GeneratedValue(strategy = GenerationType.IDENTITY)
        Long id;

        @Embedded
        Money price = new Money(BigDecimal.ONE, 2);

        @ElementCollection
        Set<String> colours = new HashSet<>(Set.of("red", "blue"));
    }

    // Hidden rows

    @Entity(name = "keyword")
    @SQLRestriction("deleted = false")
    @SQLDelete(sql = "UPDATE keyword SET deleted = true WHERE id = ?")
    static class Keyword extends Base {
        boolean deleted;

        @ElementCollection
        Set<String> synonyms = new HashSet<>(Set.of("word"));
    }

    @Entity(name = "label")
    @SoftDelete
    static class Label extends Base {
        @ElementCollection
        Set<String> shades = new HashSet<>(Set.of("pale"));
    }

    @Entity(name = "country")
    static class Country extends Base {
        @Column(unique = true)
        String code = UUID.randomUUID().toString();
    }

    @Entity(name = "post")
    static class Post extends Base {
        @ManyToOne
        @NotFound(action = NotFoundAction.IGNORE)
        Keyword keyword;

        @ManyToOne
        @NotFound(action = NotFoundAction.IGNORE)
        Label label;

        @ManyToOne
        @NotFound(action = NotFoundAction.IGNORE)
        Country country;

        @ManyToMany
        @OrderColumn
        List<Keyword> keywords = new ArrayList<>();

        @ManyToMany
        List<Label> labels = new ArrayList<>();
    }

    @Embeddable
    static class Filing {
        String drawer = "top";

        @ManyToOne
        @NotFound(action = NotFoundAction.IGNORE)
        Label label;

        @ManyToOne(fetch = FetchType.LAZY)
        Keyword keyword;
    }

    @Entity(name = "draft")
    static class Draft extends Base {
        @Embedded
        Filing filing = new Filing();

        @ElementCollection
        List<Filing> copies = new ArrayList<>();
    }

    // Rows that a flush changes before it deletes them

    @Entity(name = "cart")
    static class Cart extends Base {
        @OneToMany(cascade = CascadeType.ALL, orphanRemoval = true)
        @JoinColumn(name = "cart_id")
        List<CartLine> lines = new ArrayList<>(List.of(new CartLine(), new CartLine()));
    }

    @Entity(name = "cart_line")
    static class CartLine extends Base {
        @Column(name = "cart_id")
        Long cartId;
    }

    @Entity(name = "crate")
    static class Crate extends Base {
        @OneToMany(cascade = CascadeType.ALL, orphanRemoval = true)
        @JoinColumn(name = "crate_id")
        List<Bottle> bottles = new ArrayList<>();
    }

    @Entity(name = "bottle")
    static class Bottle extends Base {
        @ManyToOne
        @JoinColumn(name = "crate_id")
        Crate crate;
    }

    @Entity(name = "node")
    static class Node extends Base {
        @ManyToOne
        Node parent;

        @OneToMany(mappedBy = "parent", cascade = CascadeType.ALL)
        List<Node> children = new ArrayList<>();

        @OneToOne
        Node favourite;
    }

    // Parents and children

    @Entity(name = "folder")
    static class Folder extends Base {
        @OneToMany(mappedBy = "folder")
        List<Sheet> sheets = new ArrayList<>();

        @OneToMany(mappedBy = "folder")
        List<Bookmark> bookmarks = new ArrayList<>();

        @OneToOne(mappedBy = "folder")
        Cover cover;
    }

    @Entity(name = "sheet")
    @SoftDelete
    static class Sheet extends Base {
        @ManyToOne
        Folder folder;
    }

    @Entity(name = "bookmark")
    @SQLRestriction("gone is null")
    static class Bookmark extends Base {
        @ManyToOne
        Folder folder;

        @Column(insertable = false, updatable = false)
        Boolean gone;
    }

    @Entity(name = "cover")
    static class Cover extends Base {
        @OneToOne
        Folder folder;
    }

    // Keys

    @Entity(name = "region")
    static class Region extends Base {
        @ManyToOne
        @JoinColumn(referencedColumnName = "code")
        Country capital;

        @ManyToMany
        @JoinTable(inverseJoinColumns = @JoinColumn(name = "code", referencedColumnName = "code"))
        Set<Country> countries = new HashSet<>();
    }

    static class CellId implements Serializable {
        private static final long serialVersionUID = 1;

        String grid;
        int place;

        @Override
        public boolean equals(Object other) {
            return other instanceof CellId id && grid.equals(id.grid) && place == id.place;
        }

        @Override
        public int hashCode() {
            return Objects.hash(grid, place);
        }
    }

    @Entity(name = "cell")
    @IdClass(CellId.class)
    static class Cell {
        @Id
        String grid = UUID.randomUUID().toString();

        @Id
        int place = 1;
    }

    @Entity(name = "noted_cell")
    @IdClass(CellId.class)
    static class NotedCell extends Noted {
        @Id
        String grid = UUID.randomUUID().toString();

        @Id
        int place = 1;
    }

    @Entity(name = "remark")
    static class Remark extends Base {
        @ManyToOne
        Cell cell;

        @ManyToMany
        Set<Cell> others = new HashSet<>();
    }

    @Embeddable
    record Key(@Column(name = "id") UUID value) implements Serializable {}

    @Entity(name = "invoice")
    static class Invoice extends Noted {
        @EmbeddedId
        Key id = new Key(UUID.randomUUID());

        @OneToMany(mappedBy = "invoice", cascade = CascadeType.ALL)
        List<InvoiceLine> lines = new ArrayList<>();
    }

    @Entity(name = "invoice_line")
    static class InvoiceLine extends Noted {
        @EmbeddedId
        Key id = new Key(UUID.randomUUID());

        @ManyToOne
        Invoice invoice;
    }

    @Entity(name = "street")
    @Table(uniqueConstraints = @UniqueConstraint(columnNames = {"town", "name"}))
    static class Street extends Base {
        String town = "town";
        String name = UUID.randomUUID().toString();
    }

    @Entity(name = "house")
    static class House extends Base {
        @ManyToOne
        @JoinColumn(name = "town", referencedColumnName = "town")
        @JoinColumn(name = "street", referencedColumnName = "name")
        Street street = new Street();
    }

    /** Its children have IDs that derive from its own. */
    @Entity(name = "course")
    static class Course extends Base {
        @OneToMany(mappedBy = "course", cascade = CascadeType.ALL)
        List<Lesson> lessons = new ArrayList<>();

        @OneToMany(mappedBy = "course", cascade = CascadeType.ALL)
        List<Exam> exams = new ArrayList<>();
    }

    @Embeddable
    static class Slot implements Serializable {
        private static final long serialVersionUID = 1;

        Long course;
        int place;

        @Override
        public boolean equals(Object other) {
            return other instanceof Slot id && Objects.equals(course, id.course) && place == id.place;
        }

        @Override
        public int hashCode() {
            return Objects.hash(course, place);
        }
    }

    @Entity(name = "lesson")
    static class Lesson {
        @EmbeddedId
        Slot id = new Slot();

        @MapsId("course")
        @ManyToOne
        Course course;
    }

    @Entity(name = "exam")
    @IdClass(Slot.class)
    static class Exam {
        @Id
        @ManyToOne
        Course course;

        @Id
        int place;
    }

    @MappedSuperclass
    static class Owned<K, T extends Base, V> extends Noted {
        @Id
        K id;

        V content;

        @ManyToOne
        T owner;
    }

    @Entity(name = "flag")
    static class Flag extends Owned<UUID, Country, String> {
        @Embedded
        Money price = new Money(BigDecimal.ONE, 2);
    }

    @Entity(name = "author")
    static class Author extends AbstractPersistable<Long> {}

    @Entity(name = "essay")
    static class Essay extends Base {
        @ManyToOne
        Author author = new Author();
    }

    @Entity(name = "agent")
    @FilterDef(name = "unnoted")
    @Filter(name = "unnoted", condition = "note is null")
    static class Agent extends Base {
        @ElementCollection
        Set<String> skills = new HashSet<>(Set.of("sales"));
    }

    @Entity(name = "errand")
    static class Errand extends Base {
        @ManyToOne
        Agent agent;
    }

    /** The database returns this ID with padding. */
    @Entity(name = "depot")
    static class Depot extends Noted {
        @Id
        @Column(columnDefinition = "char(40)")
        String id = UUID.randomUUID().toString();

        @Embedded
        Money rent = new Money(BigDecimal.ONE, 2);
    }

    // Embeddables

    @Embeddable
    static class Stamp {
        String author = "me";

        @Column(insertable = false, updatable = false, columnDefinition = "int default 7")
        Integer shard;
    }

    @Entity(name = "letter")
    static class Letter extends Base {
        @Embedded
        Stamp stamp = new Stamp();
    }

    /** Hibernate 6.4 cannot map these on MySQL. */
    static final class Json {
        private Json() {}

        @Embeddable
        public static class Details {
            public String colour = "red";
            public int width = 1;
        }

        @Entity(name = "poster")
        static class Poster extends Base {
            @Embedded
            @JdbcTypeCode(SqlTypes.JSON)
            Details details = new Details();
        }
    }
}
