package dev.holdfast.spring.shop;

import jakarta.persistence.Column;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import jakarta.persistence.PreUpdate;
import jakarta.persistence.Table;

/** An entity without a version column, so that only the lock protects its updates. */
@Entity
@Table(name = "item")
public class Item {
    @Id
    private long id;

    private int stock;

    @Column(insertable = false, updatable = false)
    private long lastToken;

    protected Item() {}

    public Item(long id, int stock) {
        this.id = id;
        this.stock = stock;
    }

    public long id() {
        return id;
    }

    public int stock() {
        return stock;
    }

    public long lastToken() {
        return lastToken;
    }

    public void sell(int quantity) {
        stock -= quantity;
    }

    @PreUpdate
    void validate() {
        if (stock < 0) {
            throw new ArithmeticException("The stock of item " + id + " is negative");
        }
    }
}
