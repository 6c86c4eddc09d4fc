package io.flotilla.node.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.session.TestNode;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.ReplyMerge;
import io.flotilla.statemachine.commands.CommandFacts;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Compares the command table that clients see with that of Redis 8.8. The data command groups are
 * checked in their own module; the node commands are checked here.
 */
final class CommandTableTest {
  private static final CommandTable TABLE = NodeCommands.table(CommandGroups.ALL);

  @Test
  void commandMetadataMatchesRedis() {
    assertThat(TABLE.all()).hasSizeGreaterThan(280);
    assertThat(CommandFacts.differences(TABLE)).isEmpty();
  }

  @Test
  void everyCommandHasSummaryAndComplexity() {
    List<String> undocumented = new ArrayList<>();
    for (Command command : TABLE.all()) {
      if (!command.summary().endsWith(".") || command.complexity().isEmpty()) {
        undocumented.add(command.fullName());
      }
    }
    assertThat(undocumented).isEmpty();
  }

  /** Every Redis command is either in the table or rejected with an explanation. */
  @Test
  void unsupportedCommandsAreRejectedWithExplanation() {
    List<String> unclear = new ArrayList<>();
    try (TestNode node = TestNode.leading(1);
        var client = node.connect()) {
      for (String name : CommandFacts.all().keySet()) {
        if (TABLE.all().stream().noneMatch(command -> command.fullName().equals(name))) {
          String reply = client.call(name.replace('|', ' '));
          if (!reply.contains("is not supported on Flotilla: ")
              && !reply.contains("this version of Flotilla does not have ")) {
            unclear.add(name + " -> " + reply);
          }
        }
      }
    }
    assertThat(unclear).isEmpty();
  }

  @Test
  void keylessShardCommandMustDeclareCoverageAndMerge() {
    CommandSpec spec =
        CommandSpec.read("SEARCH query", (context, arguments) -> Reply.NIL).summary("Searches.");
    List<CommandGroup> groups = List.of(CommandGroup.of("test", List.of(List.of(spec))));
    assertThatThrownBy(() -> new CommandTable(groups))
        .hasMessage("command search has no [coverage]");

    spec.covers(Coverage.DATABASE, ReplyMerge.NONE);
    assertThatThrownBy(() -> new CommandTable(groups))
        .hasMessage("command search has no [reply merge]");

    spec.covers(Coverage.DATABASE, ReplyMerge.CONCATENATION);
    assertThat(new CommandTable(groups).all()).hasSize(1);
  }
}
