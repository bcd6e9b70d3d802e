package shop;

import dev.holdfast.spring.DistributedLock;
import org.jspecify.annotations.NullMarked;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.transaction.annotation.Transactional;

/** Sells the orders of a Kafka topic, and leaves the order of the shutdown to Spring and the starter. */
@NullMarked
@SpringBootApplication
public class Main {
    private final JdbcTemplate jdbc;

    Main(JdbcTemplate jdbc) {
        this.jdbc = jdbc;
    }

    public static void main(String[] arguments) {
        SpringApplication.run(Main.class, arguments);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> System.out.println("shutting down")));
        System.out.println("ready");
    }

    @KafkaListener(topics = "${topic}", groupId = "${topic}")
    @Transactional
    @DistributedLock(name = "'sku:' + #sku", fenced = true)
    public void sell(String sku) {
        jdbc.update("INSERT INTO sale VALUES (?)", Integer.parseInt(sku));
    }
}
