package dev.holdfast.spring.transactions;

import jakarta.persistence.AttributeConverter;
import jakarta.persistence.CascadeType;
import jakarta.persistence.CollectionTable;
import jakarta.persistence.Column;
import jakarta.persistence.Convert;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Embedded;
import jakarta.persistence.EmbeddedId;
import jakarta.persistence.Entity;
import jakarta.persistence.EnumType;
import jakarta.persistence.Enumerated;
import jakarta.persistence.FetchType;
import jakarta.persistence.GeneratedValue;
import jakarta.persistence.GenerationType;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.JoinTable;
import jakarta.persistence.ManyToMany;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.MapKeyColumn;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OneToOne;
import jakarta.persistence.OrderColumn;
import jakarta.persistence.PostLoad;
import jakarta.persistence.PrePersist;
import jakarta.persistence.PreUpdate;
import jakarta.persistence.Transient;
import jakarta.persistence.Version;
import java.io.Serializable;
import java.math.BigDecimal;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Date;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import org.hibernate.annotations.DynamicUpdate;
import org.hibernate.annotations.Filter;
import org.hibernate.annotations.FilterDef;
import org.hibernate.annotations.Formula;
import org.hibernate.annotations.JdbcTypeCode;
import org.hibernate.annotations.SQLRestriction;
import org.hibernate.type.SqlTypes;
import org.jspecify.annotations.NullUnmarked;

/** The entities of {@link EntityFixture}, with the common mappings. A new entity has the ID 1. */
@NullUnmarked
final class Entities {
    private static final Instant WITH_NANOS = Instant.parse("2020-02-03T04:05:06.723456789Z");

    private Entities() {}

    @Entity(name = "item")
    public static class Item {
        @Id
        long id = 1;

        int stock = 10;
        String note;

        @OneToMany(mappedBy = "item", cascade = CascadeType.ALL, orphanRemoval = true)
        List<Sale> sales = new ArrayList<>();

        public int getStock() {
            return stock;
        }
    }

    @Entity(name = "sale")
    static class Sale {
        @Id
        @GeneratedValue(strategy = GenerationType.IDENTITY)
        Long id;

        String note;
        Instant created = WITH_NANOS;

        @ManyToOne
        Item item;

        @Transient
        Work beforeWrite = () -> {};

        @PrePersist
        @PreUpdate
        void runCallback() {
            Work.unchecked(beforeWrite);
        }
    }

    @Entity(name = "seat")
    static class Seat {
        @Id
        long id = 1;

        int stock = 10;

        @Version
        long version;
    }

    @Entity(name = "customer")
    @Inheritance(strategy = InheritanceType.JOINED)
    @FilterDef(name = "visible")
    static class Customer {
        @Id
        long id = 1;

        String note = "new";
        BigDecimal credit = new BigDecimal("0.40");
        byte[] photo = {1, 2};
        Instant seen = WITH_NANOS;

        @Column(updatable = false)
        int quota = 1;

        @Enumerated(EnumType.STRING)
        Thread.State state = Thread.State.NEW;

        @Convert(converter = SettingsText.class)
        Settings settings = new Settings();

        @JdbcTypeCode(SqlTypes.JSON)
        Settings extras = new Settings();

        @Formula("id + 1")
        long successor;

        @Embedded
        Address address = new Address();

        @ManyToOne(fetch = FetchType.LAZY)
        Item favourite;

        @ManyToOne(fetch = FetchType.LAZY)
        Card backup;

        @OneToOne(mappedBy = "customer")
        Card card;

        @ElementCollection
        @CollectionTable(name = "tags")
        @Filter(name = "visible", condition = "tags <> 'b'")
        Set<String> tags = new HashSet<>(Set.of("a", "b"));

        @ElementCollection
        @CollectionTable(name = "visits")
        @OrderColumn(name = "place")
        List<String> visits = new ArrayList<>(List.of("x", "y"));

        @ElementCollection
        @CollectionTable(name = "limits")
        @MapKeyColumn(name = "period")
        Map<String, Integer> limits = new HashMap<>(Map.of("day", 1));

        @ElementCollection
        @CollectionTable(name = "payments")
        List<Payment> payments = new ArrayList<>(List.of(new Payment()));

        @ManyToMany
        @JoinTable(name = "bookings")
        Set<Seat> seats = new HashSet<>();

        @OneToMany(cascade = CascadeType.ALL)
        @JoinColumn(name = "customer_id", nullable = false)
        List<Ticket> tickets = new ArrayList<>();
    }

    @Entity(name = "regular")
    static class Regular extends Customer {
        int points;
    }

    @Embeddable
    static class Address {
        String town = "town";

        @ManyToOne(fetch = FetchType.LAZY)
        Seat seat;

        @Embedded
        Payment rent = new Payment();
    }

    @Embeddable
    static class Payment {
        BigDecimal amount = BigDecimal.TEN;
        Instant paid = WITH_NANOS;
    }

    /** Has no {@code equals}. */
    public static class Settings {
        public String theme = "dark";
    }

    public static class SettingsText implements AttributeConverter<Settings, String> {
        @Override
        public String convertToDatabaseColumn(Settings settings) {
            return settings.theme;
        }

        @Override
        public Settings convertToEntityAttribute(String text) {
            Settings settings = new Settings();
            settings.theme = text;
            return settings;
        }
    }

    @Entity(name = "card")
    static class Card {
        @EmbeddedId
        Code id = new Code();

        @OneToOne
        Customer customer;

        @OneToMany(mappedBy = "backup")
        List<Customer> users = new ArrayList<>();

        @Embedded
        Payment fee = new Payment();
    }

    @Entity(name = "voucher")
    @IdClass(Code.class)
    static class Voucher {
        @Id
        long series = 1;

        @Id
        int digits = 1;

        @Embedded
        Payment worth = new Payment();
    }

    @Embeddable
    static class Code implements Serializable {
        private static final long serialVersionUID = 1;

        long series = 1;
        int digits = 1;

        @Override
        public boolean equals(Object other) {
            return other instanceof Code code && series == code.series && digits == code.digits;
        }

        @Override
        public int hashCode() {
            return Objects.hash(series, digits);
        }
    }

    /** The database rounds or pads these values. */
    @Entity(name = "ticket")
    static class Ticket {
        @Id
        long id = 1;

        int stock = 10;
        BigDecimal price = new BigDecimal("1.005");
        float weight = 0.1f;
        double ratio = 1.0 / 3;
        UUID barcode = new UUID(1, 2);
        Instant created = WITH_NANOS;
        Date printed = Date.from(WITH_NANOS);
        LocalTime opens = LocalTime.ofInstant(WITH_NANOS, ZoneOffset.UTC);
        OffsetDateTime zoned = WITH_NANOS.atOffset(ZoneOffset.ofHours(2));

        @Column(columnDefinition = "timestamp(0)")
        LocalDateTime starts = LocalDateTime.ofInstant(WITH_NANOS, ZoneOffset.UTC);

        @Column(columnDefinition = "char(8)")
        String code = "a";
    }

    @Entity(name = "parcel")
    @DynamicUpdate
    static class Parcel {
        @Id
        long id = 1;

        String status = "new";
        String note;

        @Transient
        int loads;

        @PostLoad
        void count() {
            loads++;
        }
    }

    @Entity(name = "paper")
    @SQLRestriction("deleted = false")
    static class Paper {
        @Id
        long id = 1;

        boolean deleted = true;
    }

    /** Only one test uses this class, so its rows are not deleted. */
    @Entity(name = "bundle")
    static class Bundle {
        @Id
        long id = 1;

        @ElementCollection
        @Convert(converter = SerialNumber.class)
        Set<Serial> serials = new HashSet<>();
    }

    /** Counts the calls of {@code equals}. */
    record Serial(int number) {
        static final AtomicInteger COMPARISONS = new AtomicInteger();

        @Override
        public boolean equals(Object other) {
            COMPARISONS.incrementAndGet();
            return other instanceof Serial serial && number == serial.number;
        }

        @Override
        public int hashCode() {
            return number;
        }
    }

    public static class SerialNumber implements AttributeConverter<Serial, Integer> {
        @Override
        public Integer convertToDatabaseColumn(Serial serial) {
            return serial.number();
        }

        @Override
        public Serial convertToEntityAttribute(Integer number) {
            return new Serial(number);
        }
    }

    /** Only the test of the warning uses this class, because each class gets one warning. */
    @Entity(name = "notice")
    static class Notice {
        @Id
        long id = 1;

        int views;
    }
}
