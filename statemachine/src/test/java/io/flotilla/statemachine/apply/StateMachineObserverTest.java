package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Subscribers and client-side caches depend on the observer receiving every event, even across a
 * restore.
 */
final class StateMachineObserverTest {
  private final ShardStateMachine machine =
      new ShardStateMachine(new CommandTable(CommandGroups.ALL), 1, check -> {});
  private final List<String> events = new ArrayList<>();
  private long index;

  StateMachineObserverTest() {
    apply(new LogEntry.Genesis(1, new SipHash(1, 2)));
    apply(new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
  }

  private void apply(LogEntry entry) {
    var unused = machine.apply(1, ++index, entry);
  }

  private void write(String... lines) {
    List<BatchItem> items = new ArrayList<>();
    for (String line : lines) {
      items.add(new BatchItem.Single(argv(line)));
    }
    apply(new LogEntry.Batch(new BatchId(new NodeId("ab".repeat(20)), 1, 1), 1, items));
  }

  private void listen() {
    machine.observer((database, eventClass, event, key) -> events.add(event));
  }

  @Test
  void eventsAreReportedInOrder() {
    listen();
    write("SET a 1", "APPEND a 2");
    assertThat(events).containsExactly("new", "set", "append");
  }

  /** The expected events are those of Redis 8.8. */
  @ParameterizedTest
  @CsvSource({
    "SET {t}b 2, overwritten set",
    "SET {t}list 2 KEEPTTL, overwritten type_changed set",
    "SETEX {t}b 100 2, overwritten set expire",
    "MSETEX 1 {t}b 2 EX 100, overwritten expire set",
    "SORT {t}list STORE {t}b, overwritten type_changed sortstore",
    "INCR {t}b, incrby",
    "RENAME {t}a {t}new, new rename_from rename_to",
    "RENAME {t}a {t}list, new rename_from rename_to overwritten type_changed",
    "COPY {t}a {t}b REPLACE, new copy_to overwritten"
  })
  void replacingValueHasEventsOfRedis(String line, String expected) {
    apply(new LogEntry.Raise(1, FeatureLevel.REDIS_8));
    write("SET {t}a 1", "SET {t}b 1", "RPUSH {t}list 1");
    listen();
    write(line);
    assertThat(String.join(" ", events)).isEqualTo(expected);
  }

  @Test
  void eventsBeforeRegistrationAreDropped() {
    write("SET a 1");
    listen();

    assertThat(events).isEmpty();
  }

  @Test
  void observerSurvivesRestore() throws IOException {
    listen();
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    machine.beginSnapshot(snapshot::writeBytes);
    while (machine.step(1000)) {
      assertThat(machine.hasWork()).isTrue();
    }
    machine.restore(new ByteArrayInputStream(snapshot.toByteArray()));
    write("DEL a", "SET a 1");

    assertThat(events).containsExactly("new", "set");
  }

  @Test
  void restoreResetsChangesSinceSnapshot() throws IOException {
    write("SET a 1", "SET b 1");
    assertThat(machine.stats().changesSinceSnapshot()).isEqualTo(2);
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    machine.beginSnapshot(snapshot::writeBytes);
    while (machine.step(1000)) {
      assertThat(machine.stats().changesSinceSnapshot()).isZero();
    }
    machine.restore(new ByteArrayInputStream(snapshot.toByteArray()));
    assertThat(machine.stats().changesSinceSnapshot()).isZero();
  }
}
