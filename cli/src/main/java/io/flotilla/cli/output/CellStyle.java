package io.flotilla.cli.output;

/** ANSI style of a table cell. Ignored when color is off. */
public enum CellStyle {
  PLAIN(""),
  STRONG("\u001b[1m"),
  FAINT("\u001b[2m"),
  GOOD("\u001b[32m"),
  WARNING("\u001b[33m"),
  BAD("\u001b[31m");

  private static final String RESET = "\u001b[0m";

  private final String start;

  CellStyle(String start) {
    this.start = start;
  }

  String paint(String text, boolean colors) {
    return !colors || start.isEmpty() || text.isEmpty() ? text : start + text + RESET;
  }
}
