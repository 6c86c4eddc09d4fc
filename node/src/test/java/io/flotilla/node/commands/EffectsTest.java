package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.commands.ConfigParameters.Scope;
import io.flotilla.node.sentinel.SentinelTable;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.commands.CommandGroups;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * OK means done: whatever is accepted without a lasting effect is classified in effects.txt, which
 * has no class for something that protects data or restricts access.
 */
final class EffectsTest {
  private static final Path FILE = Path.of("src", "test", "resources", "effects.txt");
  private static final Path NOTES = Path.of("..", "docs", "reference", "commands-notes.txt");
  private static final String[] WITHOUT_EFFECT = {"guaranteed", "harmless"};

  private final ConfigParameters parameters = ConfigParameters.withoutNode();

  @Test
  void everyParameterWithoutEffectIsClassified() throws IOException {
    assertThat(listed("parameter", WITHOUT_EFFECT))
        .containsExactlyInAnyOrderElementsOf(parametersWith(Scope.IGNORED));
  }

  @Test
  void everyParameterThatARestartResetsIsClassified() throws IOException {
    assertThat(listed("parameter", "transient"))
        .containsExactlyInAnyOrderElementsOf(parametersWith(Scope.NODE));
  }

  @Test
  void everyCommandThatNoShardExecutesIsClassified() throws IOException {
    List<String> commands =
        Stream.of(NodeCommands.table(CommandGroups.ALL), SentinelTable.TABLE)
            .flatMap(table -> table.all().stream())
            .filter(each -> each.body() instanceof Body.Node || each.body() instanceof Body.Fixed)
            .filter(each -> each.subcommands().isEmpty())
            .map(Command::fullName)
            .filter(name -> !name.endsWith("|help"))
            .distinct()
            .toList();
    assertThat(listed("command", "reports", "acts", "guaranteed", "harmless"))
        .containsExactlyInAnyOrderElementsOf(commands);
  }

  @Test
  void whateverTheReferenceCallsIneffectiveIsClassified() throws IOException {
    List<String> admitted =
        Files.readAllLines(NOTES).stream()
            .filter(
                line -> line.matches("[a-z].*(no effect|does nothing|ignores|are equivalent).*"))
            .flatMap(line -> Stream.of(line.split(" \\| ", 2)[0].split(", ", -1)))
            .toList();
    List<String> classified = listed("command", WITHOUT_EFFECT);
    classified.addAll(listed("options", WITHOUT_EFFECT));
    assertThat(admitted).isNotEmpty().isSubsetOf(classified);
  }

  private List<String> parametersWith(Scope scope) {
    return parameters.names().stream()
        .filter(name -> parameters.scope(name) == scope)
        .map(name ->
            Objects.requireNonNullElse(parameters.sharedName(name), parameters.mainName(name)))
        .distinct()
        .toList();
  }

  /** Returns the names in the sections with this subject and one of these classes. */
  private static List<String> listed(String subject, String... classes) throws IOException {
    List<String> names = new ArrayList<>();
    boolean selected = false;
    for (String line : Files.readAllLines(FILE)) {
      if (line.startsWith("  ")) {
        names.addAll(selected ? List.of(line.strip().split(" ", -1)) : List.of());
      } else if (!line.isEmpty() && !line.startsWith("#")) {
        String[] heading = line.split(":? ", 3);
        assertThat(heading).as("subject, class and reason in: %s", line).hasSize(3);
        selected = heading[0].equals(subject) && Set.of(classes).contains(heading[1]);
      }
    }
    return names;
  }
}
