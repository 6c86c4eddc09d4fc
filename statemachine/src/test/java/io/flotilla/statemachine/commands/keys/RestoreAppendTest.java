package io.flotilla.statemachine.commands.keys;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.StreamBlockSequence;
import io.flotilla.statemachine.datatypes.StreamValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests RESTORE's option APPEND, which Redis does not have. */
final class RestoreAppendTest {
  private static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);

  private final BareMachine machine = new BareMachine(TABLE);

  @Test
  void addsEntriesAndKeepsTtlAndGroups() {
    for (String key : List.of("appended", "added")) {
      call("XADD " + key + " 1-1 a b");
      call("XGROUP CREATE " + key + " group 0");
      call("PEXPIRE " + key + " 5000");
    }
    call("XADD added 2-0 f v");
    call("XADD added 3-7 f v");

    assertThat(append("appended", "0", entries("2-0", "3-7"))).isEqualTo(Reply.OK);

    machine.restoreFromSnapshot();
    assertThat(dump("appended")).isEqualTo(dump("added"));
    assertThat(call("PTTL appended")).isEqualTo(Reply.integer(5000));
  }

  @Test
  void createsMissingStream() {
    byte[] payload = entries("2-0");

    assertThat(append("new", "0", payload)).isEqualTo(Reply.OK);

    assertThat(dump("new")).isEqualTo(dump("source"));
  }

  @Test
  void rejectedPayloadChangesNothing() {
    call("XADD stream 5-5 a b");
    byte[] before = dump("stream");
    call("SET string v");
    byte[] once = entries("6-0");
    byte[] twice = ByteBuffer.allocate(2 * once.length).put(once).put(once).array();

    assertThat(error(append("stream", "0", entries("5-5", "6-0")))).contains("greater than");
    assertThat(error(append("stream", "1", entries("6-0")))).contains("must be 0");
    assertThat(error(append("stream", "0", new byte[20]))).startsWith("ERR");
    assertThat(error(append("stream", "0", twice))).contains("ascending");
    for (byte[] payload : List.of(new byte[0], dump("string"), dump("stream"))) {
      assertThat(error(append("stream", "0", payload))).isEqualTo("ERR Bad data format");
    }
    assertThat(error(append("string", "0", entries("6-0")))).startsWith("WRONGTYPE");

    assertThat(dump("stream")).isEqualTo(before);
  }

  @Test
  void damagedPayloadIsRejectedOrGivesValidStream() {
    call("XADD source 1-1 field value n 70000");
    call("XADD source 1-2 field " + "v".repeat(70) + " n 1.5");
    call("XADD source 900-0 other -5");
    byte[] payload = blocks("source");
    machine.verifyReads(false);
    for (int at = 0; at < payload.length; at++) {
      assertThat(append("cut", "0", Arrays.copyOf(payload, at))).isInstanceOf(Reply.Error.class);
      for (int value :
          new int[] {0, 1, '7', 0x7f, 0x80, 0xbf, 0xc0, 0xe0, 0xf0, 0xf4, 0xf5, 0xff}) {
        byte[] damaged = payload.clone();
        damaged[at] = (byte) value;
        if (append("damaged", "0", damaged).equals(Reply.OK)) {
          byte[] content = blocks("damaged");
          call("DEL damaged");
          assertThat(append("damaged", "0", content)).isEqualTo(Reply.OK);
          assertThat(call("DEL damaged")).isEqualTo(Reply.integer(1));
        }
        assertThat(call("EXISTS damaged")).isEqualTo(Reply.ZERO);
      }
    }
  }

  @Test
  void repeatedFieldNamesCountAgainstTheBudget() {
    for (int i = 1; i <= 2_000; i++) {
      call("XADD source " + i + "-0 " + "f".repeat(1_000) + " v");
    }
    byte[] payload = blocks("source");
    machine.settings(Map.of("stream-node-max-entries", "1"));
    machine.reset();
    machine.budget(new EntryBudget(1 << 30, 1 << 20, 1 << 20, EntryBudget.DEFAULT_STEPS));

    assertThat(error(append("stream", "0", payload))).startsWith("OOM");

    assertThat(call("EXISTS stream")).isEqualTo(Reply.ZERO);
  }

  @Test
  void isSyntaxErrorBelowItsFeatureLevel() {
    ShardStateMachine old = new ShardStateMachine(TABLE, 1, check -> {});
    old.apply(1, 1, new LogEntry.Genesis(1, new SipHash(1, 2)));
    old.apply(1, 2, new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    old.apply(1, 3, new LogEntry.Raise(1, FeatureLevel.RESTORE_APPEND - 1));
    BatchItem item = new BatchItem.Single(appendCommand("stream", "0", entries("1-0")));
    BatchId id = new BatchId(new NodeId("ab".repeat(20)), 1, 1);

    Reply reply = old.apply(1, 4, new LogEntry.Batch(id, 1, List.of(item)))[0];

    assertThat(error(reply)).isEqualTo("ERR syntax error");
  }

  private byte[] entries(String... ids) {
    call("DEL source");
    for (String id : ids) {
      call("XADD source " + id + " f v");
    }
    return blocks("source");
  }

  private byte[] blocks(String key) {
    Value value = DumpPayload.restore(dump(key), new SipHash(0, 0), EncodingLimits.DEFAULT).value();
    ByteArrayOutputStream payload = new ByteArrayOutputStream();
    StreamBlockSequence.write((StreamValue) value, 1024, payload::writeBytes, entry -> {});
    return payload.toByteArray();
  }

  private byte[] dump(String key) {
    return ((Reply.Bulk) call("DUMP " + key)).bytes();
  }

  private Reply append(String key, String ttl, byte[] payload) {
    return machine.execute(appendCommand(key, ttl, payload));
  }

  private static byte[][] appendCommand(String key, String ttl, byte[] payload) {
    return new byte[][] {
      Ascii.bytes("RESTORE"), Ascii.bytes(key), Ascii.bytes(ttl), payload, Ascii.bytes("APPEND")
    };
  }

  private Reply call(String line) {
    return machine.execute(
        Arrays.stream(line.split(" ", -1)).map(Ascii::bytes).toArray(byte[][]::new));
  }

  private static String error(Reply reply) {
    return ((Reply.Error) reply).text();
  }
}
