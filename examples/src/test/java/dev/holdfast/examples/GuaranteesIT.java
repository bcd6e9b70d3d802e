package dev.holdfast.examples;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.holdfast.lock.Fault;
import dev.holdfast.lock.GuaranteeTable;
import dev.holdfast.lock.LockClient;
import dev.holdfast.lock.LockProviders;
import dev.holdfast.lock.Property;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

/** Checks the guarantee matrix in the manual against the TCK reports of this build. */
class GuaranteesIT {
    private static final Map<String, String> REPORTS = new LinkedHashMap<>();

    static {
        REPORTS.put("redis, default", "redis-single/RedisDefaultTckIT");
        REPORTS.put("redis, AOF always¹", "redis-single/RedisAofTckIT");
        REPORTS.put("redlock²", "redlock/RedlockFiveNodesTckIT");
        REPORTS.put("zookeeper³", "zookeeper/ZooKeeperEnsembleTckIT");
        REPORTS.put("etcd⁴", "etcd/EtcdClusterTckIT");
        REPORTS.put("mysql, default⁵", "mysql-named/LeaseTableTckIT");
        REPORTS.put("mysql, named locks⁵", "mysql-named/MySqlTckIT");
        REPORTS.put("postgresql⁶", "postgresql/PostgresTckIT");
        REPORTS.put("mongodb⁷", "mongodb/MongoTckIT");
    }

    /** One backend configuration. The TCK matrix is empty for the memory backend. */
    private record Column(String title, JsonObject declared, JsonObject effective, JsonArray matrix) {
        String text(String name) {
            return effective.get(name).getAsString();
        }

        String safety() {
            return lower(text("safety")).replace("correctness", "**correctness**");
        }

        String waiting() {
            return lower(declared.get("waiting").getAsString());
        }

        String sharedLocks() {
            return declared.get("sharedLocks").getAsBoolean() ? "yes" : "no";
        }

        String cell(Property property, Fault fault) {
            if (property == Property.TOKEN_ORDER && text("fencing").equals("NONE")) {
                return "–";
            }
            if (property != Property.PROGRESS && has("impossible", fault)) {
                return "n/a";
            }
            return has(
                            switch (property) {
                                case EXCLUSION -> "exclusion";
                                case TOKEN_ORDER -> "tokenOrder";
                                case PROGRESS -> "progress";
                            },
                            fault)
                    ? "yes"
                    : "no";
        }

        private boolean has(String faults, Fault fault) {
            return effective.getAsJsonArray(faults).asList().stream()
                    .anyMatch(each -> each.getAsString().equalsIgnoreCase(fault.name()));
        }
    }

    private static List<Column> columns() throws Exception {
        List<Column> columns = new ArrayList<>();
        for (Map.Entry<String, String> entry : REPORTS.entrySet()) {
            String[] place = entry.getValue().split("/", 2);
            Path reports = Markdown.ROOT.resolve("provider-" + place[0] + "/target/holdfast-tck");
            assumeTrue(Files.isDirectory(reports), () -> "The TCK has not run: missing " + reports);
            Path report;
            // A run of selected families writes to a subdirectory.
            try (var files = Files.walk(reports)) {
                report = files.filter(file -> file.toString().endsWith("." + place[1] + ".json"))
                        .findFirst()
                        .orElseThrow();
            }
            JsonObject json = JsonParser.parseString(Files.readString(report)).getAsJsonObject();
            columns.add(new Column(
                    entry.getKey(),
                    json.getAsJsonObject("declared"),
                    json.getAsJsonObject("effective"),
                    json.getAsJsonArray("matrix")));
        }
        try (LockClient memory = LockProviders.open("memory:")) {
            JsonObject effective = JsonParser.parseString(
                            GuaranteeTable.of(memory).json())
                    .getAsJsonArray()
                    .get(0)
                    .getAsJsonObject();
            columns.add(new Column("memory", effective.getAsJsonObject("declared"), effective, new JsonArray()));
        }
        return columns;
    }

    @Test
    void manualMatchesTheTckReports() throws Exception {
        List<Column> columns = columns();
        for (Column column : columns) {
            for (JsonElement cell : column.matrix) {
                assertThat(cell.getAsJsonObject().get("evidence").getAsString())
                        .as("%s: %s", column.title, cell)
                        .isNotEqualTo("refuted");
            }
        }
        assertThat(Markdown.text(Markdown.ROOT.resolve("docs/guarantees.md"))).contains("\n\n" + table(columns) + "\n");
    }

    private static String table(List<Column> columns) {
        StringBuilder table = new StringBuilder();
        row(table, "", columns, Column::title);
        table.append("|---".repeat(columns.size() + 1)).append("|\n");
        row(table, "safety (derived)", columns, Column::safety);
        row(table, "fencing tokens", columns, c -> lower(c.text("fencing")));
        for (Property property : Property.values()) {
            survives(table, property, columns);
        }
        row(table, "a dead holder blocks others, with default settings, for at most⁸", columns, c -> {
            Duration bound = Duration.parse(c.declared.get("orphanBound").getAsString());
            return bound.toSeconds() + " s (" + lower(c.text("hold")) + ")";
        });
        row(table, "scope of exclusion", columns, c -> lower(c.text("scope")));
        row(table, "order of waiters", columns, c -> c.text("fairness").equals("FIFO") ? "FIFO" : "any");
        row(table, "waiting", columns, Column::waiting);
        row(table, "read-write locks", columns, Column::sharedLocks);
        row(
                table,
                "nodes that may be lost",
                columns,
                c -> c.declared.get("toleratedNodeLosses").getAsString());
        return table.toString();
    }

    /** Appends one row per group of faults with equal cells, omitting faults that no backend survives. */
    private static void survives(StringBuilder table, Property property, List<Column> columns) {
        Map<List<String>, List<String>> rows = new LinkedHashMap<>();
        for (Fault fault : Fault.values()) {
            List<String> cells =
                    columns.stream().map(c -> c.cell(property, fault)).toList();
            if (cells.contains("yes")) {
                rows.computeIfAbsent(cells, c -> new ArrayList<>())
                        .add(fault.name().toLowerCase(Locale.ROOT).replace('_', ' '));
            }
        }
        String begin = switch (property) {
            case EXCLUSION -> "exclusion survives: ";
            case TOKEN_ORDER -> "token order survives: ";
            case PROGRESS -> "progress survives: ";
        };
        rows.forEach((cells, faults) ->
                row(table, begin + String.join(", ", faults), columns, c -> cells.get(columns.indexOf(c))));
    }

    private static void row(StringBuilder table, String label, List<Column> columns, Function<Column, String> cell) {
        table.append("| ").append(label).append(" |");
        columns.forEach(column -> table.append(' ').append(cell.apply(column)).append(" |"));
        table.append('\n');
    }

    private static String lower(String constant) {
        return constant.toLowerCase(Locale.ROOT);
    }
}
