package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.session.RespClient;
import io.flotilla.node.session.TestNode;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandFacts;
import io.flotilla.statemachine.commands.CommandGroups;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Users who migrate an application rely on the commands page, so it must be accurate and complete.
 */
final class CommandsPageTest {
  private static final Path PAGE = Path.of("..", "docs", "reference", "commands.md");
  private static final Path NOTES = Path.of("..", "docs", "reference", "commands-notes.txt");
  private static final CommandTable TABLE = NodeCommands.table(CommandGroups.ALL);

  private static String page() throws IOException {
    try (TestNode node = TestNode.leading(1);
        RespClient client = node.connect()) {
      return new CommandsPage(TABLE, Files.readAllLines(NOTES), client::call).markdown();
    }
  }

  /** Run with -Dreference.write=true to regenerate the page. */
  @Test
  void pageIsUpToDate() throws IOException {
    if (Boolean.getBoolean("reference.write")) {
      Files.writeString(PAGE, page(), StandardCharsets.UTF_8);
    }
    assertThat(Files.readString(PAGE)).isEqualTo(page());
  }

  @Test
  void everyCommandIsListedOnce() throws IOException {
    List<String> listed =
        Pattern.compile("(?m)^(?:\\*\\*As \\w+:\\*\\* (.*)\\.$|\\| ([^|]*) \\|)")
            .matcher(page())
            .results()
            .map(found -> found.group(1) == null ? found.group(2) : found.group(1))
            .flatMap(names -> Stream.of(names.split(", ", -1)))
            .toList();
    Set<String> names = CommandFacts.all().keySet();
    for (String name : names) {
      boolean isContainer = names.stream().anyMatch(each -> each.startsWith(name + "|"));
      assertThat(Collections.frequency(listed, CommandsPage.shown(name)))
          .as(name)
          .isEqualTo(isContainer && !name.equals("command") ? 0 : 1);
    }
    assertThat(listed).contains("HEXPIRE");
  }

  @Test
  void invalidNotesAreRejected() {
    List<String> unknown = List.of("nosuch | differs | somehow");
    assertThatThrownBy(() -> new CommandsPage(TABLE, unknown, line -> ""))
        .hasMessageContaining("nosuch");
    List<String> twice = List.of("get | differs | somehow", "get, set | differs | so");
    assertThatThrownBy(() -> new CommandsPage(TABLE, twice, line -> ""))
        .hasMessageContaining("two notes on get");
    List<String> empty = List.of("get | differs | ");
    assertThatThrownBy(() -> new CommandsPage(TABLE, empty, line -> ""))
        .hasMessageContaining("describes no difference");
  }
}
