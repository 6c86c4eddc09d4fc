package io.flotilla.statemachine.apply;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Why: commands that became more like Redis's at level 2 must stay as they were below it, where an
 * older program applies the same log.
 */
final class GrownCommandsTest {
  private final ShardMachine machine =
      new ShardMachine(new CommandTable(Families.ALL), 1, check -> {});
  private long index;

  GrownCommandsTest() {
    machine.apply(1, ++index, new Entry.Genesis(1, new SipHash(1, 2)));
    machine.apply(
        1, ++index, new Entry.Own(1, List.of(new Entry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    raise(1);
  }

  @Test
  void hashesKeepTheirOrderUpTo512FieldsFromLevelTwo() {
    assertThat(mostCompactFields("before")).isEqualTo(128);
    raise(2);
    assertThat(mostCompactFields("after")).isEqualTo(512);
  }

  @Test
  void randomkeyFindsEveryKeyOfAHashTagFromLevelTwo() {
    for (int i = 0; i < 1000; i++) {
      answer("SET {tag}" + i + " v");
    }
    assertThat(keysDrawn()).isLessThan(990);
    raise(2);
    assertThat(keysDrawn()).isEqualTo(1000);
  }

  private int mostCompactFields(String key) {
    int fields = 0;
    do {
      answer("HSET " + key + " f" + fields++ + " v");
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
    machine.apply(1, ++index, new Entry.Raise(1, level));
  }

  private String text(String line) {
    return Ascii.text(((Reply.Bulk) answer(line)).bytes());
  }

  private Reply answer(String line) {
    BatchId id = new BatchId(new NodeId("ab".repeat(20)), 1, 1);
    return machine
        .apply(1, ++index, new Entry.Batch(id, 1, List.of(new Item.Single(Lines.argv(line)))))[0];
  }
}
