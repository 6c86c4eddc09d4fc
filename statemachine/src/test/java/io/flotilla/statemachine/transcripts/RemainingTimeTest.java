package io.flotilla.statemachine.transcripts;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests remaining TTLs to the millisecond. Transcripts cannot, because they also run against
 * servers with a real clock.
 */
class RemainingTimeTest {
  private final BareMachine machine = new BareMachine(new CommandTable(CommandGroups.ALL));

  private Reply execute(String... args) {
    return machine.execute(Arrays.stream(args).map(Ascii::bytes).toArray(byte[][]::new));
  }

  @Test
  void keysAndFieldsReportRemainingTtl() {
    execute("SET", "k", "v", "PX", "1500");
    execute("HSET", "h", "a", "1", "b", "2");
    execute("HPEXPIRE", "h", "1500", "FIELDS", "1", "a");
    machine.advance(500);
    assertThat(execute("PTTL", "k")).isEqualTo(Reply.integer(1000));
    assertThat(execute("HPTTL", "h", "FIELDS", "2", "a", "b"))
        .isEqualTo(Reply.array(List.of(Reply.integer(1000), Reply.integer(-1))));
    machine.advance(999);
    assertThat(execute("PTTL", "k")).isEqualTo(Reply.integer(1));
    machine.advance(1);
    assertThat(execute("PTTL", "k")).isEqualTo(Reply.integer(-2));
    assertThat(execute("HPTTL", "h", "FIELDS", "2", "a", "b"))
        .isEqualTo(Reply.array(List.of(Reply.integer(-2), Reply.integer(-1))));
  }
}
