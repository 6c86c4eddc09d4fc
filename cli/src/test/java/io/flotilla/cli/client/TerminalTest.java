package io.flotilla.cli.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Color and width come from the terminal and the user's environment. */
final class TerminalTest {
  @Test
  void parsesSttyRowsThenColumns() {
    assertThat(Terminal.of(Map.of("TERM", "xterm"), "24 132\n")).isEqualTo(new Terminal(true, 132));
  }

  @Test
  void respectsNoColorUnlessEmpty() {
    assertThat(Terminal.of(Map.of("NO_COLOR", "1"), "24 80").colors()).isFalse();
    assertThat(Terminal.of(Map.of("NO_COLOR", ""), "24 80").colors()).isTrue();
  }

  @Test
  void dumbTerminalDisablesColor() {
    assertThat(Terminal.of(Map.of("TERM", "dumb"), "24 80").colors()).isFalse();
  }

  @Test
  void columnsVariableOverridesWidthAndUnknownIsUnlimited() {
    assertThat(Terminal.of(Map.of("COLUMNS", "60"), "24 80").width()).isEqualTo(60);
    assertThat(Terminal.of(Map.of(), "").width()).isZero();
    assertThat(Terminal.of(Map.of("COLUMNS", "many"), "24 80").width()).isEqualTo(80);
  }

  /** Run on a terminal by the test below. */
  static final class Probe {
    private Probe() {}

    public static void main(String[] args) {
      System.out.println("detected " + Terminal.detect(Map.of("TERM", "xterm")));
    }
  }

  /**
   * Regression test: the width was read from the wrong file descriptor, so no terminal had one and
   * the progress bar was never drawn.
   */
  @Test
  void detectsWidthOfRealTerminal() throws Exception {
    Path script = Path.of("/usr/bin/script");
    assumeTrue(Files.isExecutable(script), "script(1) is needed to create a terminal");
    Process terminal =
        new ProcessBuilder(
                script.toString(),
                "-qec",
                "stty cols 97; '%s' -XX:TieredStopAtLevel=1 -XX:-UsePerfData -cp '%s' '%s'"
                    .formatted(
                        Path.of(System.getProperty("java.home"), "bin", "java"),
                        System.getProperty("java.class.path"),
                        Probe.class.getName()),
                "/dev/null")
            .redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
            .redirectErrorStream(true)
            .start();
    String output = new String(terminal.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(output).contains("detected " + new Terminal(true, 97));
    assertThat(terminal.waitFor()).isZero();
  }
}
