package io.flotilla.cli.output;

import io.flotilla.cli.client.Terminal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * A text table. Each column is as wide as its widest cell, with two spaces between columns.
 *
 * <p>If the terminal is too narrow, whole columns are hidden, least important first, and a footer
 * lists them; wrapped lines or truncated numbers would be misread. The first column is always
 * shown. Control characters are escaped, and all characters are assumed to be one column wide.
 */
public final class Table {
  private static final String GAP = "  ";

  /** A cell's text and style. */
  public record Cell(String text, CellStyle style) {
    public Cell {
      text = TerminalText.line(text);
    }

    static Cell of(String text) {
      return new Cell(text, CellStyle.PLAIN);
    }
  }

  /**
   * A column.
   *
   * @param rank the order in which columns are hidden: highest first, and 0 never
   */
  private record Column(String title, boolean right, int rank) {}

  private final List<Column> columns = new ArrayList<>();
  private final List<List<Cell>> rows = new ArrayList<>();

  /** Adds a left-aligned text column. */
  public Table column(String title, int rank) {
    columns.add(new Column(TerminalText.line(title), false, rank));
    return this;
  }

  /** Adds a right-aligned numeric column. */
  public Table number(String title, int rank) {
    columns.add(new Column(title, true, rank));
    return this;
  }

  /** Adds a row with one {@link Cell}, string or number per column. */
  public Table row(Object... cells) {
    if (cells.length != columns.size()) {
      throw new IllegalArgumentException(
          cells.length + " cells in a table of " + columns.size() + " columns");
    }
    rows.add(
        Arrays.stream(cells)
            .map(c -> c instanceof Cell cell ? cell : Cell.of(String.valueOf(c)))
            .toList());
    return this;
  }

  /** Renders the table. Every line ends with a newline. */
  public String render(Terminal terminal) {
    int[] widths = new int[columns.size()];
    for (int i = 0; i < widths.length; i++) {
      int column = i;
      widths[i] =
          Math.max(
              columns.get(i).title.length(),
              rows.stream().mapToInt(r -> r.get(column).text.length()).max().orElse(0));
    }
    List<Integer> shown = new ArrayList<>(IntStream.range(0, widths.length).boxed().toList());
    List<Integer> hidden = new ArrayList<>();
    while (terminal.width() > 0 && total(shown, widths) > terminal.width()) {
      Integer next =
          shown.stream()
              .filter(i -> columns.get(i).rank > 0)
              .max(Comparator.comparingInt(i -> columns.get(i).rank))
              .orElse(null);
      if (next == null) {
        break;
      }
      shown.removeIf(next::equals);
      hidden.add(next);
    }

    StringBuilder out = new StringBuilder();
    List<Cell> titles = columns.stream().map(c -> new Cell(c.title, CellStyle.STRONG)).toList();
    line(out, titles, shown, widths, terminal);
    for (List<Cell> row : rows) {
      line(out, row, shown, widths, terminal);
    }
    if (!hidden.isEmpty()) {
      String names =
          String.join(", ", hidden.stream().sorted().map(i -> columns.get(i).title).toList());
      out.append(CellStyle.FAINT.paint("(hidden columns: " + names + ")", terminal.colors()))
          .append('\n');
    }
    return out.toString();
  }

  private static int total(List<Integer> shown, int[] widths) {
    return shown.stream().mapToInt(i -> widths[i]).sum() + GAP.length() * (shown.size() - 1);
  }

  private void line(
      StringBuilder out, List<Cell> cells, List<Integer> shown, int[] widths, Terminal terminal) {
    for (int position = 0; position < shown.size(); position++) {
      int i = shown.get(position);
      Cell cell = cells.get(i);
      String padding = " ".repeat(widths[i] - cell.text.length());
      String painted = cell.style.paint(cell.text, terminal.colors());
      boolean last = position == shown.size() - 1;
      if (position > 0) {
        out.append(GAP);
      }
      if (columns.get(i).right) {
        out.append(padding).append(painted);
      } else {
        out.append(painted).append(last ? "" : padding);
      }
    }
    while (!out.isEmpty() && out.charAt(out.length() - 1) == ' ') {
      out.setLength(out.length() - 1);
    }
    out.append('\n');
  }
}
