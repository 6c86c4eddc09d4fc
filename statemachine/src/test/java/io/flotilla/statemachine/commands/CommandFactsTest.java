package io.flotilla.statemachine.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import org.junit.jupiter.api.Test;

/**
 * Compares the command table with Redis 8.8. Clients route by arity, flags and key specs, and ACL
 * rules use categories, so a mistake here sends a command to the wrong node or lets the wrong user
 * run it. A test in the node module checks the node's own commands in the same way.
 */
class CommandFactsTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  @Test
  void commandMetadataMatchesRedis() {
    assertThat(TABLE.all()).hasSizeGreaterThan(150);
    assertThat(CommandFacts.differences(TABLE)).isEmpty();
  }

  @Test
  void everyCommandHasSummaryAndComplexity() {
    for (Command command : TABLE.all()) {
      assertThat(command.summary()).as(command.fullName()).endsWith(".");
      assertThat(command.complexity()).as(command.fullName()).isNotEmpty();
    }
  }
}
