package io.flotilla.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

final class HelpTest {
  @Test
  void everySubcommandPrintsItsHelp() {
    CommandLine line = new CommandLine(new Main());

    assertThat(line.getSubcommands().keySet())
        .contains("restore")
        .allSatisfy(name -> {
          StringWriter out = new StringWriter();
          assertThat(line.setOut(new PrintWriter(out)).execute(name, "--help")).isZero();
          assertThat(out.toString()).contains("bench " + name, "--help");
        });
  }
}
