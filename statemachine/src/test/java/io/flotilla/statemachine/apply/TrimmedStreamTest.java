package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.transcripts.BareMachine;
import org.junit.jupiter.api.Test;

/**
 * A replica restored from a snapshot recomputes each key's size and must get the same total as the
 * others.
 */
final class TrimmedStreamTest {
  @Test
  void entriesTrimmedByXaddAreNotCounted() {
    BareMachine shard = new BareMachine(new CommandTable(CommandGroups.ALL));
    shard.execute(argv("XADD k MAXLEN 0 * field " + "v".repeat(1000)));
    long counted = shard.machine().bytes();
    shard.restoreFromSnapshot();
    assertThat(counted).isEqualTo(shard.machine().bytes());
  }
}
