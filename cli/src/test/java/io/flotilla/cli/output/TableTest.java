package io.flotilla.cli.output;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.cli.client.Terminal;
import org.junit.jupiter.api.Test;

/** Tables are aligned, never wrap, and use color only where it is enabled. */
final class TableTest {
  private static Table table() {
    return new Table()
        .column("NAME", 0)
        .number("KEYS", 1)
        .column("ADDRESS", 2)
        .row("n1", 7, "127.0.0.1:7000")
        .row(new Table.Cell("node-two", CellStyle.GOOD), 123456, "-");
  }

  @Test
  void columnsFitWidestCellAndNumbersAlignRight() {
    assertThat(table().render(Terminal.PLAIN))
        .isEqualTo(
            """
            NAME        KEYS  ADDRESS
            n1             7  127.0.0.1:7000
            node-two  123456  -
            """);
  }

  @Test
  void controlCharactersAreEscaped() {
    Table table = new Table().column("n\r1", 0).column("KEYS", 0).row("ä\nb\033[31m", 7);
    assertThat(table.render(Terminal.PLAIN))
        .isEqualTo(
            """
            n\\x0d1          KEYS
            ä\\x0ab\\x1b[31m  7
            """);
  }

  @Test
  void narrowTerminalHidesLeastImportantColumns() {
    assertThat(table().render(new Terminal(false, 20)))
        .isEqualTo(
            """
            NAME        KEYS
            n1             7
            node-two  123456
            (hidden columns: ADDRESS)
            """);
  }

  @Test
  void firstColumnIsNeverHidden() {
    assertThat(table().render(new Terminal(false, 3)))
        .isEqualTo(
            """
            NAME
            n1
            node-two
            (hidden columns: KEYS, ADDRESS)
            """);
  }

  @Test
  void colorsDoNotShiftColumns() {
    String colored = table().render(new Terminal(true, 0));
    assertThat(colored).contains("\u001b[32mnode-two\u001b[0m  123456");
    assertThat(colored.replaceAll("\u001b\\[\\d+m", "")).isEqualTo(table().render(Terminal.PLAIN));
  }

  @Test
  void rejectsRowWithWrongCellCount() {
    assertThatThrownBy(() -> new Table().column("A", 0).row("x", "y"))
        .hasMessageContaining("2 cells in a table of 1 columns");
  }
}
