package dev.holdfast.sample;

import dev.holdfast.lock.LeaseLostException;
import dev.holdfast.lock.LockTimeoutException;
import dev.holdfast.lock.LockUnavailableException;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** Serves the stock. Status 503 means that nothing was sold, so the caller may retry. */
@RestController
class ItemController {
    private final Inventory inventory;

    ItemController(Inventory inventory) {
        this.inventory = inventory;
    }

    @GetMapping("/items/{id}/stock")
    int stock(@PathVariable long id) {
        return inventory.stock(id);
    }

    @PostMapping("/items/{id}/sales")
    int sell(@PathVariable long id) {
        return inventory.sell(id);
    }

    @ExceptionHandler({LockTimeoutException.class, LockUnavailableException.class})
    ResponseEntity<Void> notLocked() {
        return ResponseEntity.status(HttpStatus.SERVICE_UNAVAILABLE).build();
    }

    /** Only a sale that has rolled back may be retried. */
    @ExceptionHandler
    ResponseEntity<Void> leaseLost(LeaseLostException loss) {
        return loss.isRolledBack()
                ? notLocked()
                : ResponseEntity.internalServerError().build();
    }
}
