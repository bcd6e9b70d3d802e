package dev.holdfast.lock.tck.internal.checks;

import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertEquals;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.assertTrue;
import static dev.holdfast.lock.tck.internal.fixture.CheckAssertions.failure;

import dev.holdfast.lock.Lease;
import dev.holdfast.lock.LockRequest;
import dev.holdfast.lock.tck.Rule;
import dev.holdfast.lock.tck.internal.catalog.EngineCheck;
import dev.holdfast.lock.tck.internal.catalog.Exclusive;
import dev.holdfast.lock.tck.internal.catalog.Title;
import dev.holdfast.lock.tck.internal.fixture.CheckContext;
import dev.holdfast.lock.tck.internal.fixture.HostileNames;
import dev.holdfast.lock.tck.internal.fixture.TestClient;
import java.lang.reflect.InvocationTargetException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Checks which strings are valid lock names, and that different names are different locks. */
public interface NamesChecks {
    /** A separate namespace, because an application may be using the names in these checks. */
    String NAMESPACE_OPTION = "namespace=tck-names";

    /** Returns groups of distinct names that some backend might confuse. */
    private static List<List<String>> confusableNames() {
        String a64 = "a".repeat(64);
        String a255 = "a".repeat(255);
        String a1000 = "a".repeat(1000);
        return List.of(
                List.of("Order-1", "order-1", "ORDER-1"),
                List.of("blank", "blank ", " blank", "blank  ", "blank\t", "blank\n"),
                List.of("\u00e9", "e\u0301", "e", "\u00c9", "\u00e8"),
                List.of("\u00df", "ss", "\u1e9e", "SS"),
                List.of("\ufb01", "fi"),
                List.of("nul", "nul\0", "nul\0b", "nul\0c", "\0nul"),
                List.of("a/b", "a//b", "a", "a/", "/a", "/", "//", "///", "a/b/", "a/./b", "a/../a/b", ".", ".."),
                List.of("p", "pa", "pat", "path", "path/1", "path/10"),
                List.of("x", "x/0", "x/lock-0000000001", "x/lock-0000000002", "zookeeper", "zookeeper/quota"),
                List.of(a64, a64 + "a", a64 + "b", a255, a255 + "a", a255 + "b", a1000, a1000 + "a", a1000 + "b"),
                // Names of equal length collide under String.hashCode in this group, and under CRC-32 in the next.
                List.of("Aa", "BB", "AaAa", "BBBB", "AaBB", "BBAa"),
                List.of("plumless", "buckeroo"),
                List.of("{x}", "x}", "{x", "{{x}}", "x{y}", "x{y}z"),
                List.of("a:b", "a::b", "a:", ":a", "a%3Ab", "a%3ab", "a%253Ab"),
                List.of("a*", "a?", "a[b]", "a_", "a%", "a\\", "a'", "a\"", "a;b", "a--"),
                List.of("1", "01", "1.0", "+1", " 1", "1e0"),
                List.of("\u0130", "i", "I", "\u0131"),
                List.of("\ud83d\ude00", "\ud83d\ude01", "?", "\ufffd"),
                List.of("\ufeffbom", "bom"),
                List.of("\u202eabc", "abc", "cba"));
    }

    private static List<String> all() {
        TreeSet<String> all = new TreeSet<>();
        confusableNames().forEach(all::addAll);
        return new ArrayList<>(all);
    }

    @Test
    @Exclusive
    @Rule("M1")
    @Title("Any string of up to 1,024 bytes is a lock name")
    default void M1_anyStringUpTo1024BytesIsAName(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient(NAMESPACE_OPTION);
        List<String> names = new ArrayList<>(all());
        names.addAll(HostileNames.all());
        names.addAll(List.of(" ", "\t", "\0"));
        names.add("x".repeat(1024));
        names.add("\u00e9".repeat(512));
        names.add("\ud83d\ude00".repeat(256));
        StringBuilder control = new StringBuilder();
        for (char c = 0; c < 0x20; c++) {
            control.append(c);
        }
        names.add(control.append('\u007f').append('\u0085').append('\u2028').toString());
        Random random = new Random(4711);
        for (int i = 0; i < ctx.rounds(20, 500); i++) {
            names.add(random(random, 1 + random.nextInt(40)));
        }
        for (String x : names) {
            Lease lease = a.assertAcquires(ctx.request(x));
            assertEquals("the name of the lease", x, lease.name());
            a.assertReleases(lease);
        }
    }

    private static String random(Random random, int length) {
        StringBuilder text = new StringBuilder();
        while (text.length() < length) {
            int c = random.nextInt(4) > 0 ? random.nextInt(0x80) : random.nextInt(0x10000);
            if (!Character.isSurrogate((char) c)) {
                text.append((char) c);
            }
        }
        return text.toString();
    }

    @Test
    @EngineCheck
    @Rule("M2")
    @Title("Invalid lock names are rejected")
    default void M2_invalidNamesAreRejected(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient();
        Map<String, String> invalid = new LinkedHashMap<>();
        invalid.put("the empty string", "");
        invalid.put("1025 bytes", "x".repeat(1025));
        invalid.put("513 characters of 2 bytes", "\u00e9".repeat(513));
        invalid.put("257 characters of 4 bytes", "\ud83d\ude00".repeat(257));
        invalid.put("a lone high surrogate", "a\ud83d");
        invalid.put("a lone low surrogate", "\ude00a");
        invalid.put("two surrogates in the wrong order", "\ude00\ud83d");
        for (Map.Entry<String, String> entry : invalid.entrySet()) {
            try {
                throw failure(
                        "%s was accepted as a name: %s",
                        entry.getKey(), a.lockClient().tryAcquire(LockRequest.of(entry.getValue())));
            } catch (IllegalArgumentException e) {
                ctx.log(entry.getKey() + " is rejected: " + e.getMessage());
            }
        }
        try {
            Object request =
                    LockRequest.class.getMethod("of", String.class).invoke(null, new @Nullable Object[] {null});
            throw failure("null was accepted as a name: %s", request);
        } catch (InvocationTargetException e) {
            assertTrue(e.getCause() instanceof NullPointerException, "null was rejected with %s", e.getCause());
        }
    }

    @Test
    @Exclusive
    @Rule("M3")
    @Title("Similar names are different locks")
    default void M3_differentNamesAreDifferentLocks(CheckContext ctx) throws Exception {
        TestClient a = ctx.newClient(NAMESPACE_OPTION);
        TestClient b = ctx.newClient(NAMESPACE_OPTION);
        for (List<String> family : confusableNames()) {
            Map<String, Lease> held = new LinkedHashMap<>();
            for (String x : family) {
                Lease lease = a.tryAcquire(ctx.requestWithDefaultLease(x).reentrant())
                        .orElseThrow(() -> failure(
                                "\"%s\" is busy while only these are held: %s; one of them is the same lock to the backend",
                                x, held.keySet()));
                for (Lease other : held.values()) {
                    assertTrue(
                            !other.id().equals(lease.id()),
                            "\"%s\" reentered the lease of another lock, \"%s\"",
                            x,
                            other.name());
                }
                held.put(x, lease);
            }
            for (String x : family) {
                b.assertBusy(ctx.request(x), "A holds exactly this name: " + held.get(x));
            }
            List<String> open = new ArrayList<>(family);
            while (!open.isEmpty()) {
                String x = open.remove(open.size() / 2);
                Lease lease = held.get(x);
                assertTrue(lease != null, "no lease for %s", x);
                if (lease != null) {
                    a.assertReleases(lease);
                }
                for (String still : open) {
                    b.assertBusy(ctx.request(still), "A released only the different lock \"" + x + "\"");
                }
                b.assertReleases(b.assertAcquires(ctx.request(x)));
            }
        }
    }

    @Test
    @Rule("M4")
    @Title("The same name in different namespaces means different locks")
    default void M4_namespacesAreIsolated(CheckContext ctx) throws Exception {
        List<TestClient> clients = List.of(
                ctx.newClient(),
                ctx.newClient("namespace=tck"),
                ctx.newClient("namespace=Tck"),
                ctx.newClient("namespace=tck.a"),
                ctx.newClient("namespace="));
        for (String x : List.of(ctx.newLockName(), "tck-o", "tck-o.o", "tck", "/tck-o", ":tck-o")) {
            List<Lease> held = new ArrayList<>();
            for (TestClient client : clients) {
                held.add(client.tryAcquire(ctx.request(x))
                        .orElseThrow(() -> failure(
                                "%s was refused \"%s\", which only clients with other namespaces hold: %s",
                                client, x, held)));
            }
            for (int i = 0; i < clients.size(); i++) {
                clients.get(i).assertReleases(held.get(i));
            }
        }
        Lease one = clients.get(1).assertAcquires(ctx.request("a.b"));
        Lease other = clients.get(3)
                .tryAcquire(ctx.request("b"))
                .orElseThrow(() ->
                        failure("\"b\" in the namespace tck.a is busy, and only \"a.b\" in tck is held: %s", one));
        clients.get(1).assertReleases(one);
        clients.get(3).assertReleases(other);
        TestClient same = ctx.newClient("namespace=tck");
        String x = ctx.newLockName();
        Lease held = clients.get(1).assertAcquires(ctx.request(x));
        same.assertBusy(ctx.request(x), "a client with the same namespace holds it: " + held);
    }
}
