package shop;

import dev.holdfast.lock.LeaseLostException;
import java.nio.charset.StandardCharsets;
import java.util.Scanner;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;

/** Makes a sale for each input line "ID METHOD PAUSE". At the step PAUSE, the sale waits for one more word. */
@SpringBootApplication
public class Shop {
    private final Scanner input = new Scanner(System.in, StandardCharsets.UTF_8);
    private String id = "";
    private String pause = "";

    public static void main(String[] arguments) {
        try (var context = SpringApplication.run(Shop.class, arguments)) {
            context.getBean(Shop.class).serve(context.getBean(Sales.class), context.getBean(JpaTransactionManager.class));
        }
    }

    private void serve(Sales sales, JpaTransactionManager transactions) {
        // This listener follows Holdfast's, so it runs between the check and the commit.
        transactions.addListener(new TransactionExecutionListener() {
            @Override
            public void beforeCommit(TransactionExecution transaction) {
                reach("after-check");
            }
        });
        while (input.hasNext()) {
            id = input.next();
            String method = input.next();
            pause = input.next();
            System.out.println("sale " + id + (sell(sales, method) ? " committed" : " rejected"));
        }
    }

    private boolean sell(Sales sales, String method) {
        Runnable afterRead = () -> reach("after-read");
        try {
            switch (method) {
                case "fenced" -> sales.fenced(afterRead);
                case "unfenced" -> sales.unfenced(afterRead);
                case "fencedWithShortLease" -> sales.fencedWithShortLease(afterRead);
                case "unfencedWithShortLease" -> sales.unfencedWithShortLease(afterRead);
                default -> throw new IllegalArgumentException(method);
            }
            return true;
        } catch (LeaseLostException loss) {
            return !loss.isRolledBack();
        }
    }

    private void reach(String step) {
        if (step.equals(pause)) {
            System.out.println("sale " + id + " paused");
            input.next();
        }
    }
}
