package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.commands.CommandGroups;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks that some test sends every node command, as {@code ExercisedCommandsTest} does for the
 * data commands; an untested command could reply with anything.
 *
 * <p>Node commands appear in no transcripts, because their replies contain IDs, ports and times.
 * This test therefore searches the test sources for a string literal that starts with the command.
 * That shows that a test mentions the command, not that its reply is checked.
 */
class ExercisedNodeCommandsTest {
  private static final Path TESTS = Path.of("src/test/java/io/flotilla/node");

  @Test
  void everyNodeCommandIsTested() throws IOException {
    String tests;
    try (Stream<Path> files = Files.walk(TESTS)) {
      tests =
          files
              .filter(file -> file.toString().endsWith("Test.java"))
              .map(ExercisedNodeCommandsTest::read)
              .collect(Collectors.joining("\n"));
    }
    Set<String> unsent = new TreeSet<>();
    for (Command command : NodeCommands.table(CommandGroups.ALL).all()) {
      String commandName = command.fullName().replace('|', ' ').toUpperCase(Locale.ROOT);
      if (command.body() instanceof Body.Node
          && !Pattern.compile('"' + Pattern.quote(commandName) + "[ \"]").matcher(tests).find()) {
        unsent.add(commandName);
      }
    }

    assertThat(unsent).as("node commands that no test sends").isEmpty();
  }

  private static String read(Path file) {
    try {
      return Files.readString(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
