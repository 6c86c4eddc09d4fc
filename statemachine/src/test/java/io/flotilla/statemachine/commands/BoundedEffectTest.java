package io.flotilla.statemachine.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests that a small log entry cannot fill the heap of every replica, when first applied or on
 * replay. The limits are the same on all replicas, so a rejection is an ordinary reply.
 */
class BoundedEffectTest {
  private final BareMachine machine =
      new BareMachine(new CommandTable(CommandGroups.ALL), FeatureLevel.LONGER_STRINGS - 1);

  @Test
  void stringCannotExceedMaxLength() {
    long max = StringValue.LEVEL_3_MAX_LENGTH;
    assertThat(run("SETRANGE", "s", "" + max, "x")).isEqualTo(RedisErrors.STRING_TOO_LONG);
    assertThat(run("SETRANGE", "s", "" + (max - 1), "xy")).isEqualTo(RedisErrors.STRING_TOO_LONG);
    assertThat(run("EXISTS", "s")).isEqualTo(Reply.ZERO);
    machine.verifyReads(false);
    assertThat(run("SETRANGE", "s", "" + (max - 3), "xy")).isEqualTo(Reply.integer(max - 1));
    assertThat(run("APPEND", "s", "zz")).isEqualTo(RedisErrors.STRING_TOO_LONG);
    assertThat(run("APPEND", "s", "z")).isEqualTo(Reply.integer(max));
    assertThat(run("STRLEN", "s")).isEqualTo(Reply.integer(max));
  }

  @Test
  void bitCommandsCannotExceedMaxLength() {
    long bits = StringValue.LEVEL_3_MAX_LENGTH * 8L;
    Reply rejected = Reply.error("ERR bit offset is not an integer or out of range");
    assertThat(run("SETBIT", "b", "" + bits, "1")).isEqualTo(rejected);
    assertThat(run("BITFIELD", "b", "SET", "u8", "" + (bits - 7), "1")).isEqualTo(rejected);
    assertThat(run("EXISTS", "b")).isEqualTo(Reply.ZERO);
    assertThat(run("GETBIT", "b", "" + bits)).isEqualTo(Reply.ZERO);
    assertThat(run("SETBIT", "b", "" + (bits - 1), "1")).isEqualTo(Reply.ZERO);
    machine.verifyReads(false);
    assertThat(run("BITCOUNT", "b")).isEqualTo(Reply.integer(1));
  }

  @Test
  void transactionSharesOnePaddingLimit() {
    List<byte[][]> commands = new ArrayList<>();
    long third = StringValue.LEVEL_3_MAX_LENGTH / 3 - 1;
    for (int i = 0; i < 4; i++) {
      commands.add(argv("SETRANGE", "{k}" + i, "" + third, "x"));
    }
    Reply.Array replies = (Reply.Array) machine.transaction(commands);
    Reply done = Reply.integer(third + 1);
    List<Reply> each = new ArrayList<>(replies.elements());
    assertThat(each).containsExactly(done, done, done, RedisErrors.STRING_TOO_LONG);
    assertThat(run("SETRANGE", "{k}3", "" + third, "x"))
        .as("the next command has a fresh limit")
        .isEqualTo(done);
  }

  private Reply run(String... args) {
    return machine.execute(argv(args));
  }

  private static byte[][] argv(String... args) {
    byte[][] argv = new byte[args.length][];
    for (int i = 0; i < args.length; i++) {
      argv[i] = Ascii.bytes(args[i]);
    }
    return argv;
  }
}
