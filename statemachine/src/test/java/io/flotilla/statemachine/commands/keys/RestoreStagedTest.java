package io.flotilla.statemachine.commands.keys;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.util.Arrays;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class RestoreStagedTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  private BareMachine machine = new BareMachine(TABLE);

  @Test
  void payloadInPartsReplacesItsStringAndKeepsTtl() {
    call("RPUSH", "list", "a", "b");
    String payload = text(call("DUMP", "list"));
    call("SET", "k", payload.substring(0, 5), "PX", "500");
    call("APPEND", "k", payload.substring(5));

    assertThat(call("RESTORE", "k", "0", "", "STAGED")).isEqualTo(Reply.OK);
    assertThat(text(call("DUMP", "k"))).isEqualTo(payload);
    assertThat(call("PTTL", "k")).isEqualTo(Reply.integer(500));
    assertThat(text(call("RESTORE", "k", "0", "", "STAGED"))).startsWith("WRONGTYPE");
  }

  @Test
  void invalidUseChangesNothing() {
    assertThat(text(call("RESTORE", "k", "0", "", "STAGED"))).startsWith("ERR STAGED needs");
    call("SET", "k", "not a DUMP payload");
    assertThat(text(call("RESTORE", "k", "1", "", "STAGED"))).startsWith("ERR STAGED needs");
    assertThat(text(call("RESTORE", "k", "0", "x", "STAGED"))).startsWith("ERR STAGED needs");
    assertThat(text(call("RESTORE", "k", "0", "", "STAGED"))).contains("checksum are wrong");
    assertThat(text(call("GET", "k"))).isEqualTo("not a DUMP payload");
  }

  @Test
  void zeroChecksumIsRejected() {
    call("SET", "k", "\0\1v\12\0" + "\0".repeat(Long.BYTES));
    assertThat(text(call("RESTORE", "k", "0", "", "STAGED"))).contains("checksum are wrong");
  }

  @Test
  void checksumIsReservedBeforeItIsComputed() {
    machine.settings(Map.of("command-max-steps", "1000000"));
    machine.reset();
    machine.budget(EntryBudget.UNLIMITED);
    call("SETRANGE", "k", "8000000", "x");

    assertThat(text(call("RESTORE", "k", "0", "", "STAGED"))).contains("command-max-steps");
  }

  @Test
  void level3LacksTheOption() {
    machine = new BareMachine(TABLE, FeatureLevel.REDIS_8);

    assertThat(text(call("RESTORE", "k", "0", "", "STAGED"))).isEqualTo("ERR syntax error");
  }

  private Reply call(String... words) {
    return machine.execute(Arrays.stream(words).map(Ascii::bytes).toArray(byte[][]::new));
  }

  private static String text(Reply reply) {
    return reply instanceof Reply.Error error
        ? error.text()
        : Ascii.text(((Reply.Bulk) reply).bytes());
  }
}
