package io.flotilla.statemachine.transcripts;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Requires every command in the table to appear in a transcript; otherwise its replies are never
 * compared with a real Redis. A new command fails this test until a transcript calls it.
 */
final class ExercisedCommandsTest {
  private static final Path TRANSCRIPTS = Path.of("src/test/resources/transcripts");

  /**
   * Commands that no transcript can call, with the reason. Commands that the node handles,
   * including MULTI and EXEC, are covered by {@code ExercisedNodeCommandsTest}.
   */
  private static final Map<String, String> EXEMPT =
      Map.of(
          "watch", "the state machine's reply is for the session, which replies OK: SessionTest");

  @Test
  void everyDataCommandHasTranscript() throws IOException {
    CommandTable table = new CommandTable(CommandGroups.ALL);
    Set<String> called = new TreeSet<>();
    try (Stream<Path> files = Files.walk(TRANSCRIPTS)) {
      files
          .filter(file -> file.toString().endsWith(".txt"))
          .flatMap(file -> Transcript.read(file).commandLines().stream())
          .map(table::find)
          .filter(command -> command != null)
          .forEach(command -> called.add(command.fullName()));
    }
    Set<String> uncalled = new TreeSet<>();
    for (Command command : table.all()) {
      boolean isDataCommand =
          !(command.body() instanceof Body.Node || command.body() instanceof Body.Container);
      if (isDataCommand && !called.contains(command.fullName())) {
        uncalled.add(command.fullName());
      }
    }

    assertThat(uncalled)
        .as("data commands without a transcript must be listed here with a reason")
        .containsExactlyInAnyOrderElementsOf(EXEMPT.keySet());
  }
}
