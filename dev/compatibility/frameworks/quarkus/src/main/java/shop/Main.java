package shop;

import io.quarkus.runtime.Quarkus;
import io.quarkus.runtime.QuarkusApplication;
import io.quarkus.runtime.annotations.QuarkusMain;
import jakarta.inject.Inject;

@QuarkusMain
public class Main implements QuarkusApplication {
    @Inject
    Commands commands;

    @Override
    public int run(String... arguments) {
        // Quarkus shuts down only once this method has returned.
        Thread reader = new Thread(commands::serve);
        reader.setDaemon(true);
        reader.start();
        Quarkus.waitForExit();
        return 0;
    }
}
