package io.flotilla.bench.publish;

/** Builds a Markdown table. */
final class Table {
  private final StringBuilder text = new StringBuilder();

  private Table(String alignment, String... headings) {
    row(headings);
    text.append("|---|").append(alignment.repeat(headings.length - 1)).append('\n');
  }

  /** Starts a table whose columns after the first are right-aligned. */
  static Table ofNumbers(String... headings) {
    return new Table("---:|", headings);
  }

  /** Starts a table whose columns are left-aligned. */
  static Table ofText(String... headings) {
    return new Table("---|", headings);
  }

  void row(String... cells) {
    text.append("| ").append(String.join(" | ", cells)).append(" |\n");
  }

  /** Returns the table as Markdown, below the given paragraphs. */
  String below(String... paragraphs) {
    return String.join("\n", paragraphs) + "\n" + text;
  }
}
