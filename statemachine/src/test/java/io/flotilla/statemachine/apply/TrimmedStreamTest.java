package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.transcripts.BareMachine;
import org.junit.jupiter.api.Test;

/**
 * Why: a replica that starts from a snapshot weighs each key anew, and must count what the others
 * count.
 */
final class TrimmedStreamTest {
  @Test
  void whatXaddTrimsNoLongerCounts() {
    BareMachine shard = new BareMachine(new CommandTable(Families.ALL));
    shard.answer(argv("XADD k MAXLEN 0 * field " + "v".repeat(1000)));
    long counted = shard.machine().bytes();
    shard.reborn();
    assertThat(counted).isEqualTo(shard.machine().bytes());
  }
}
