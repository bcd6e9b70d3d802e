package shop;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;

/** An entity with neither a version nor a token. */
@Entity
public class Item {
    @Id
    long id;

    int stock;
}
