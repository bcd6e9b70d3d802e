package dev.holdfast.lock.cli.demo;

/** A failure that ends the demo. The message is shown to the user and never contains a secret. */
public final class DemoException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    DemoException(String message) {
        super(message);
    }
}
