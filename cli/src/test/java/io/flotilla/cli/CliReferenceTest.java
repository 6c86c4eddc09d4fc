package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.Terminal;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Checks that the CLI reference page matches the commands. */
final class CliReferenceTest {
  @Test
  void referencePageMatchesCommands() {
    Golden.assertEquals("../docs/reference/cli.md", page());
  }

  @Test
  void sharedOptionsAreDescribedOnce() {
    assertThat(page())
        .containsOnlyOnce("FLOTILLA_CACERT")
        .containsOnlyOnce("--color=")
        .containsOnlyOnce("--by=WHAT");
  }

  @Test
  void everyOptionIsInItsCommandsSectionOrShared() {
    String page = page();
    for (CommandLine command : Flotilla.everyCommand(root())) {
      CommandSpec spec = command.getCommandSpec();
      String shared = section(page, "## Shared options", "\n## ");
      String own = spec.parent() == null ? "" : section(page, "# " + spec.qualifiedName(), "\n#");
      for (OptionSpec option : spec.options()) {
        assertThat(shared + own)
            .as(spec.qualifiedName())
            .containsPattern("`" + option.longestName() + "[`=]");
      }
    }
  }

  @Test
  void everyJsonDocumentIsListed() {
    assertThat(CliReference.commandsWithJson(root()))
        .isNotEmpty()
        .allSatisfy(command ->
            assertThat(JsonReference.markdown()).containsPattern("\n\\| [^|]*`" + command + "`"));
  }

  private static String section(String page, String heading, String end) {
    int start = page.indexOf(heading + "\n") + heading.length();
    return page.substring(start, page.indexOf(end, start));
  }

  private static String page() {
    return CliReference.markdown(root());
  }

  private static CommandLine root() {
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
    return Flotilla.commandLine(context);
  }
}
