package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Commands that became more Redis-compatible at level 2 must keep their old behavior below it,
 * where an older version applies the same log.
 */
final class LevelTwoCommandChangesTest {
  private final ShardStateMachine machine =
      new ShardStateMachine(new CommandTable(CommandGroups.ALL), 1, check -> {});
  private long index;

  LevelTwoCommandChangesTest() {
    machine.apply(1, ++index, new LogEntry.Genesis(1, new SipHash(1, 2)));
    machine.apply(
        1, ++index, new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    raise(1);
  }

  @Test
  void hashesKeepOrderUpTo512FieldsFromLevelTwo() {
    assertThat(maxCompactFields("before")).isEqualTo(128);
    raise(2);
    assertThat(maxCompactFields("after")).isEqualTo(512);
  }

  @Test
  void randomkeyFindsEveryKeyOfHashTagFromLevelTwo() {
    for (int i = 0; i < 1000; i++) {
      run("SET {tag}" + i + " v");
    }
    assertThat(keysDrawn()).isLessThan(990);
    raise(2);
    assertThat(keysDrawn()).isEqualTo(1000);
  }

  private int maxCompactFields(String key) {
    int fields = 0;
    do {
      run("HSET " + key + " f" + fields++ + " v");
    } while (text("OBJECT ENCODING " + key).equals("listpack"));
    return fields - 1;
  }

  private int keysDrawn() {
    Set<String> drawn = new TreeSet<>();
    for (int i = 0; i < 20_000; i++) {
      drawn.add(text("RANDOMKEY"));
    }
    return drawn.size();
  }

  private void raise(int level) {
    machine.apply(1, ++index, new LogEntry.Raise(1, level));
  }

  private String text(String line) {
    return Ascii.text(((Reply.Bulk) run(line)).bytes());
  }

  private Reply run(String line) {
    BatchId id = new BatchId(new NodeId("ab".repeat(20)), 1, 1);
    return machine
        .apply(
            1, ++index, new LogEntry.Batch(id, 1, List.of(new BatchItem.Single(Lines.argv(line)))))[
        0];
  }
}
