package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.Terminal;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;
import picocli.CommandLine.ParseResult;

/** Connection and output options apply to the last command, wherever they appear before it. */
final class LeadingOptionsTest {
  @TempDir private Path directory = Path.of("");
  private final StringWriter output = new StringWriter();

  private CommandLine commandLine() {
    PrintWriter writer = new PrintWriter(output);
    return Flotilla.commandLine(
        new CliContext(
            writer,
            writer,
            Map.of(),
            directory,
            Terminal.PLAIN,
            endpoint -> {
              throw new AssertionError("unexpected connection to " + endpoint);
            }));
  }

  private ParseResult parseLast(String arguments) {
    ParseResult result = commandLine().parseArgs(arguments.split(" "));
    while (result.hasSubcommand()) {
      result = result.subcommand();
    }
    return result;
  }

  @Test
  void everyCommandReceivesItsSharedOptions() {
    List<String> commands =
        Flotilla.everyCommand(commandLine()).stream()
            .map(CommandLine::getCommandSpec)
            .filter(command -> command.mixins().containsKey("connection"))
            .map(command -> command.qualifiedName().substring("flotilla ".length()))
            .toList();

    assertThat(commands).contains("status", "slots", "slots move", "config get", "node drain");
    for (String command : commands) {
      ParseResult last =
          parseLast(
              "-e a:1 --token t --timeout 1s --dir d --cacert c -o json --color never --wide "
                  + command
                  + " -h");
      assertThat(last.commandSpec().qualifiedName()).isEqualTo("flotilla " + command);
      assertThat(last.matchedOptions()).as(command).hasSize(9);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "--endpoint=a:1 status, status, a:1",
    "-ea:1 status, status, a:1",
    "-e a:1 node -e b:2 drain n1 -e c:3, drain, a:1 b:2 c:3",
    "--token status -e a:1 nodes, nodes, a:1",
    "slots -e a:1, slots, a:1",
    "operations -e a:1 cancel 7, cancel, a:1",
  })
  void endpointsReachLastCommand(String arguments, String command, String endpoints) {
    ParseResult last = parseLast(arguments);

    assertThat(last.commandSpec().name()).isEqualTo(command);
    assertThat(last.matchedOption("--endpoint").stringValues())
        .containsExactly(endpoints.split(" "));
  }

  @ParameterizedTest
  @CsvSource({
    "-e a:1 down, Unknown option",
    "-e a:1, Missing command",
    "-e a:1 stauts, Did you mean",
    "-o json stauts, exit_code",
  })
  void mistakesAreUsageErrors(String arguments, String message) {
    assertThat(commandLine().execute(arguments.split(" "))).isEqualTo(ExitCode.USAGE.number());
    assertThat(output.toString()).contains(message);
  }

  @Test
  void helpIgnoresLeadingOptions() {
    assertThat(commandLine().execute("-e", "a:1", "help", "train")).isZero();
    assertThat(output.toString()).contains("Usage: flotilla train");
  }
}
