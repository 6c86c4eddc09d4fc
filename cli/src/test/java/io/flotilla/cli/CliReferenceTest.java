package io.flotilla.cli;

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
    Golden.assertEquals(
        "../docs/reference/cli.md", CliReference.markdown(Flotilla.commandLine(context)));
  }
}
