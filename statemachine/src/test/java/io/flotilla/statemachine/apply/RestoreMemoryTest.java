package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A replica that fills most of its heap must be able to install a snapshot of the same size. */
final class RestoreMemoryTest {
  private static final int KEYS = 1000;

  private final ShardStateMachine machine =
      new ShardStateMachine(new CommandTable(CommandGroups.ALL), 1, check -> {});
  private long index;

  @Test
  void oldKeysAreUnreachableBeforeSnapshotIsRead() throws IOException {
    apply(new LogEntry.Genesis(1, new SipHash(1, 2)));
    apply(new LogEntry.Own(1, List.of(new LogEntry.SlotRange(0, HashSlot.COUNT - 1, 1))));
    String value = "v".repeat(1100); // too long for a page, so that each key is an object
    for (int i = 0; i < KEYS; i++) {
      List<BatchItem> set =
          List.of(new BatchItem.Single(argv("SET key" + i + " " + value + " EX 100")));
      apply(new LogEntry.Batch(new BatchId(new NodeId("ab".repeat(20)), 1, i), 1, set));
    }
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    machine.beginSnapshot(snapshot::writeBytes);
    while (machine.step(1 << 20)) {
      assertThat(machine.hasWork()).isTrue();
    }
    List<WeakReference<byte[]>> storedKeys =
        machine.due(1_000_000, KEYS).stream()
            .map(DatabaseKey::key)
            .map(WeakReference::new)
            .toList();
    assertThat(reachable(storedKeys)).isEqualTo(KEYS);

    // The node holds a running snapshot and a running export until their own threads notice.
    apply(new LogEntry.Check(1, 1));
    ShardSnapshot running = machine.beginSnapshot(chunk -> {});
    SlotExport export = machine.moves().beginExport(1, SlotSet.of(IntStream.range(0, 100)));
    AtomicLong atFirstRead = new AtomicLong(-1);
    InputStream probe =
        new InputStream() {
          @Override
          public int read() {
            atFirstRead.set(reachable(storedKeys));
            return -1;
          }

          @Override
          public int read(byte[] into, int offset, int length) {
            return read();
          }
        };
    try {
      machine.restore(
          new SequenceInputStream(probe, new ByteArrayInputStream(snapshot.toByteArray())));
    } finally {
      Reference.reachabilityFence(running);
      Reference.reachabilityFence(export);
    }

    assertThat(atFirstRead.get()).isBetween(0L, (long) ShardStateMachine.PREFETCH_WINDOW);
    assertThat(machine.keys()).isEqualTo(KEYS);
  }

  private void apply(LogEntry entry) {
    var unused = machine.apply(1, ++index, entry);
  }

  private static long reachable(List<WeakReference<byte[]>> references) {
    System.gc();
    return references.stream().filter(reference -> !reference.refersTo(null)).count();
  }
}
