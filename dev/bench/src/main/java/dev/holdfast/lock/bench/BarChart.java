package dev.holdfast.lock.bench;

import java.math.BigDecimal;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * Draws ratios as an SVG bar chart for light and dark pages. Bars start at 1 on a logarithmic axis, so a loss is as
 * visible as a win of the same factor. All columns have the same scale.
 */
final class BarChart {
    /** One library on one backend, with a cell for each column. */
    record Row(String backend, String library, List<Cell> cells) {}

    /** A ratio, or the reason why there is none. */
    record Cell(Optional<Series> ratio, String reason) {}

    /** A difference below this factor can reverse in another run. */
    private static final double NOISE = 1.15;

    private static final double LOWEST = 0.25;
    private static final double HIGHEST = 4;

    /** A larger ratio says more about the other library's polling or overload than about Holdfast. */
    private static final int LARGEST_LABEL = 10;

    private static final int WIDTH = 980;
    private static final int MARGIN = 14;
    private static final int LIBRARY_LEFT = 117;
    private static final int COLUMNS_LEFT = 280;
    private static final int COLUMN_WIDTH = 234;
    private static final int PLOT_WIDTH = 170;
    private static final int TOP = 84;
    private static final int ROW_HEIGHT = 26;

    private static final String STYLE = """
            <style>
              text { font-size: 13px; font-family: system-ui, sans-serif; fill: #1f2328 }
              .page { fill: #ffffff }
              .title { font-size: 16px; font-weight: bold }
              .heading { font-weight: bold }
              .note, .tick { font-size: 12px; fill: #59636e }
              .tick { text-anchor: middle }
              .win { fill: #2563c9 }
              .loss { fill: #d9730d }
              .tie { fill: #8c959f }
              .noise { fill: #8c959f; fill-opacity: 0.22 }
              .grid { stroke: #8c959f; stroke-opacity: 0.35 }
              .mark { stroke: #1f2328 }
              .clipped { fill: #1f2328 }
              @media (prefers-color-scheme: dark) {
                text { fill: #e6edf3 }
                .page { fill: #0d1117 }
                .note, .tick { fill: #9198a1 }
                .win { fill: #5b9bff }
                .mark { stroke: #e6edf3 }
                .clipped { fill: #e6edf3 }
              }
            </style>
            """;

    private final StringBuilder out = new StringBuilder();
    private final int bottom;

    private BarChart(List<Row> rows) {
        bottom = TOP + rows.size() * ROW_HEIGHT;
    }

    /** Returns the chart, which has room for three columns. */
    static String svg(String title, List<String> columns, List<Row> rows, String machine) {
        BarChart chart = new BarChart(rows);
        chart.text("title", MARGIN, 28, title);
        for (int column = 0; column < columns.size(); column++) {
            chart.axis(column, columns.get(column));
        }
        for (int i = 0; i < rows.size(); i++) {
            boolean first = i == 0 || !rows.get(i).backend.equals(rows.get(i - 1).backend);
            chart.row(rows.get(i), TOP + i * ROW_HEIGHT, first);
        }
        chart.text(
                "note",
                MARGIN,
                chart.bottom + 44,
                "Thin lines span the middle five of seven rounds. A bar is coloured if it leaves the grey band of 15% and its line does not cross 1×.");
        chart.text(
                "note",
                MARGIN,
                chart.bottom + 62,
                "Each free lock has a new name. Spring Integration on SQL polls a busy lock every 100 ms. MySQL named is Holdfast with lease-table=false.");
        chart.text("note", MARGIN, chart.bottom + 80, machine);
        return String.format(Locale.ROOT, """
                <svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %1$d %2$d" width="%1$d" role="img" aria-label="%3$s">
                %4$s<rect class="page" width="%1$d" height="%2$d"/>
                %5$s</svg>
                """, WIDTH, chart.bottom + 94, escape(title), STYLE, chart.out);
    }

    private void axis(int column, String heading) {
        text("heading", x(column, LOWEST), TOP - 26, heading);
        text("tick", x(column, 0.5), TOP - 8, "← slower");
        text("tick", x(column, 2), TOP - 8, "faster →");
        rectangle("noise", x(column, 1 / NOISE), x(column, NOISE), TOP, bottom - TOP);
        for (double tick = LOWEST; tick <= HIGHEST; tick *= 2) {
            double x = x(column, tick);
            line(tick == 1 ? "mark" : "grid", x, x, TOP, bottom + 4);
            text(
                    "tick",
                    x,
                    bottom + 18,
                    BigDecimal.valueOf(tick).stripTrailingZeros().toPlainString() + "×");
        }
        line("mark", x(column, LOWEST), x(column, HIGHEST), bottom, bottom);
    }

    private void row(Row row, int top, boolean firstOfBackend) {
        int middle = top + ROW_HEIGHT / 2;
        if (firstOfBackend) {
            line("grid", MARGIN, WIDTH - MARGIN, top, top);
            text("heading", MARGIN, middle + 4, row.backend);
        }
        text("library", LIBRARY_LEFT, middle + 4, row.library);
        for (int column = 0; column < row.cells.size(); column++) {
            Cell cell = row.cells.get(column);
            if (cell.ratio.isPresent()) {
                bar(column, cell.ratio.get(), middle);
            } else {
                text("note", x(column, NOISE) + 4, middle + 4, cell.reason);
            }
        }
    }

    private void bar(int column, Series ratio, int middle) {
        double median = ratio.median();
        boolean win = median > NOISE && ratio.min() > 1;
        boolean loss = median < 1 / NOISE && ratio.max() < 1;
        rectangle(win ? "win" : loss ? "loss" : "tie", x(column, 1), x(column, median), middle - 7, 14);
        line("mark", x(column, ratio.min()), x(column, ratio.max()), middle, middle);
        if (ratio.min() < LOWEST) {
            arrowhead(x(column, LOWEST), middle, -5);
        }
        if (ratio.max() > HIGHEST) {
            arrowhead(x(column, HIGHEST), middle, 5);
        }
        text(
                "value",
                x(column, HIGHEST) + 8,
                middle + 4,
                (median > LARGEST_LABEL ? ">" + LARGEST_LABEL : Series.format(median)) + "×");
    }

    private void arrowhead(double x, int y, int length) {
        append("<path class=\"clipped\" d=\"M%.1f %d v8 l%d -4 z\"/>\n", x, y - 4, length);
    }

    private double x(int column, double ratio) {
        double share = Math.log(ratio / LOWEST) / Math.log(HIGHEST / LOWEST);
        return COLUMNS_LEFT + column * COLUMN_WIDTH + Math.max(0, Math.min(1, share)) * PLOT_WIDTH;
    }

    private void rectangle(String style, double from, double to, int top, int height) {
        append(
                "<rect class=\"%s\" x=\"%.1f\" y=\"%d\" width=\"%.1f\" height=\"%d\"/>\n",
                style, Math.min(from, to), top, Math.abs(to - from), height);
    }

    private void line(String style, double x1, double x2, int y1, int y2) {
        append("<line class=\"%s\" x1=\"%.1f\" x2=\"%.1f\" y1=\"%d\" y2=\"%d\"/>\n", style, x1, x2, y1, y2);
    }

    private void text(String style, double x, int y, String text) {
        append("<text class=\"%s\" x=\"%.1f\" y=\"%d\">%s</text>\n", style, x, y, escape(text));
    }

    private void append(String format, Object... values) {
        out.append(String.format(Locale.ROOT, format, values));
    }

    private static String escape(String text) {
        return text.replace("&", "&amp;")
                .replace("<", "&lt;")
                .replace(">", "&gt;")
                .replace("\"", "&quot;");
    }
}
