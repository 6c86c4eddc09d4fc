package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Subscribers and caches depend on an observer that misses nothing, whatever becomes of the
 * machine.
 */
final class MachineObserverTest {
  private final ShardMachine machine =
      new ShardMachine(new CommandTable(Families.ALL), 1, check -> {});
  private final List<String> heard = new ArrayList<>();
  private long index;

  MachineObserverTest() {
    apply(new Entry.Genesis(1, new SipHash(1, 2)));
    apply(new Entry.Own(1, List.of(new Entry.SlotRange(0, HashSlot.COUNT - 1, 1))));
  }

  private void apply(Entry entry) {
    var unused = machine.apply(1, ++index, entry);
  }

  private void write(String... lines) {
    List<Item> items = new ArrayList<>();
    for (String line : lines) {
      items.add(new Item.Single(argv(line)));
    }
    apply(new Entry.Batch(new BatchId(new NodeId("ab".repeat(20)), 1, 1), 1, items));
  }

  private void listen() {
    machine.observer((eventClass, event, key) -> heard.add(event));
  }

  @Test
  void eventsAreToldInTheirOrder() {
    listen();
    write("SET a 1", "APPEND a 2");
    assertThat(heard).containsExactly("new", "set", "append");
  }

  @Test
  void whatHappenedBeforeAnybodyListenedIsNotKept() {
    write("SET a 1");
    listen();

    assertThat(heard).isEmpty();
  }

  @Test
  void aRestoredMachineTellsTheSameListener() throws IOException {
    listen();
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    machine.beginSnapshot(snapshot::writeBytes);
    while (machine.step(1000)) {
      assertThat(machine.hasWork()).isTrue();
    }
    machine.restore(new ByteArrayInputStream(snapshot.toByteArray()));
    write("DEL a", "SET a 1");

    assertThat(heard).containsExactly("new", "set");
  }

  @Test
  void whatWasRestoredIsInASnapshot() throws IOException {
    write("SET a 1", "SET b 1");
    assertThat(machine.changesSinceSnapshot()).isEqualTo(2);
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    machine.beginSnapshot(snapshot::writeBytes);
    while (machine.step(1000)) {
      assertThat(machine.changesSinceSnapshot()).isZero();
    }
    machine.restore(new ByteArrayInputStream(snapshot.toByteArray()));
    assertThat(machine.changesSinceSnapshot()).isZero();
  }
}
