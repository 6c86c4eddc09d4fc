package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.Terminal;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Checks that the CLI reference page matches the commands. */
final class CliReferenceTest {
  @Test
  void referencePageMatchesCommands() {
    Golden.assertEquals("../docs/reference/cli.md", page());
  }

  @Test
  void sharedOptionsAreListedOnce() {
    assertThat(page())
        .containsOnlyOnce("FLOTILLA_CACERT")
        .containsOnlyOnce("--color=")
        .containsOnlyOnce("-V, --version")
        .contains("Also accepts the [connection options](#connection-options) and the [output");
  }

  @Test
  void aliasesAreListed() {
    assertThat(page())
        .contains("| `flotilla import` | `--leave-out` | Alias of `--skip-invalid`. |")
        .contains("| `flotilla restore` | `--deadlines` | Alias of `--ttl`. |");
  }

  private static String page() {
    CliContext context =
        new CliContext(
            new PrintWriter(new StringWriter()),
            new PrintWriter(new StringWriter()),
            Map.of(),
            Path.of(""),
            Terminal.PLAIN,
            endpoint -> {
              throw new AssertionError("generating the page must not connect to a node");
            });
    return CliReference.markdown(Flotilla.commandLine(context));
  }
}
