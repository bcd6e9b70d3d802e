package shop;

import jakarta.inject.Inject;
import jakarta.inject.Singleton;
import jakarta.transaction.Transactional;

/** A job that outlasts the default close-timeout, and then needs the database. */
@Singleton
class Report {
    @Inject
    Database database;

    void write() throws InterruptedException {
        System.out.println("report started");
        Thread.sleep(12_000);
        save();
    }

    @Transactional
    void save() {
        database.addReport();
    }
}
