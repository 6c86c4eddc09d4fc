package io.flotilla.search.replica;

import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.StoredValues;
import io.flotilla.statemachine.keyspace.StoredValues.Position;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/**
 * Removes expired keys and fields from a view before the sweep removes them from the keyspace. As
 * for any read, the replicated clock must pass an expiration time first, so that a later leader
 * with a slower clock cannot bring the key back.
 *
 * <p>A search lists the indexed keys that expire up to a horizon, and the searches before the
 * horizon use that list. They therefore neither visit other keys nor wait for their sweep.
 *
 * <p>Invariant: the list has every indexed key that is due by the horizon, unless the key is dirty
 * or its slot has not been scanned. It may also have keys whose TTLs have changed.
 */
final class Expirations {
  /** With more expired keys in the index than this, a search waits for the sweep. */
  private static final int MAX_DUE_KEYS = 8192;

  /** A pass on the shard loop visits about so many keys. */
  private static final int PASS_KEYS = 32_768;

  private static final long HORIZON_MILLIS = 2000;

  private record Entry(long dueMillis, ByteBuffer key) {}

  private static final Comparator<Entry> ORDER =
      Comparator.comparingLong(Entry::dueMillis).thenComparing(Entry::key);

  private final IndexDefinition definition;
  private final IndexerHost host;
  private final IndexerMemory memory;
  private final NavigableSet<Entry> upcoming = new TreeSet<>(ORDER);

  /** No indexed value expires earlier, so an index without TTLs never scans. */
  private long firstDueMillis = Long.MAX_VALUE;

  private long horizonMillis = -1;

  /** The served slots when the scan began. It skips the slots that are being moved. */
  private SlotSet scanned = SlotSet.NONE;

  private Position next = Position.START;

  /** When a search may check again whether the sweep has left few enough keys. */
  private long recheckAtNanos;

  private CompletableFuture<?> clockEntry = CompletableFuture.completedFuture(true);

  Expirations(IndexDefinition definition, IndexerHost host, IndexerMemory memory) {
    this.definition = definition;
    this.host = host;
    this.memory = memory;
    this.recheckAtNanos = host.nanoTime();
  }

  /** Must be called for each capture. */
  void record(Capture capture) {
    for (StoredValues.Copy copy : capture.copies) {
      firstDueMillis = Math.min(firstDueMillis, copy.dueMillis());
      add(copy.key(), copy.dueMillis());
    }
  }

  /** Releases the list. The next search makes another one. */
  void clear() {
    upcoming.forEach(each -> count(each, -1));
    upcoming.clear();
    horizonMillis = -1;
    scanned = SlotSet.NONE;
  }

  /**
   * Adds the expired keys to a capture that has left no dirty key. Called on the shard loop.
   *
   * @param wantedMillis the latest time of the waiting searches
   * @return the latest time of a search that the capture can serve; negative if it serves none
   */
  long addDueKeys(ShardStateMachine machine, SlotSet served, Capture capture, long wantedMillis) {
    long replicatedMillis = machine.replicatedTimeMillis();
    long millis = Math.max(replicatedMillis, wantedMillis);
    if (firstDueMillis > millis) {
      return millis;
    }
    if (host.nanoTime() - recheckAtNanos < 0 || !listUpTo(millis, machine, served)) {
      return -1;
    }
    List<byte[]> due = dueKeys(machine.storedValues(), served, millis);
    if (due.isEmpty()) {
      return millis;
    }
    if (millis > replicatedMillis && clockEntry.isDone()) {
      clockEntry = host.advanceClock();
    }
    for (byte[] key : due) {
      // A transaction runs at the time of its lock, so it may still extend the TTL.
      if (capture.isFull() || machine.locks().isLocked(new DatabaseKey(Databases.FIRST, key))) {
        return -1;
      }
      capture.add(key);
    }
    return replicatedMillis;
  }

  /** Continues the scan if necessary, and returns whether the list is complete up to this time. */
  private boolean listUpTo(long millis, ShardStateMachine machine, SlotSet served) {
    if (horizonMillis < millis || !served.equals(scanned)) {
      clear();
      horizonMillis = millis + HORIZON_MILLIS;
      scanned = served;
      next = Position.START;
    }
    next =
        machine
            .storedValues()
            .forEachDue(
                served, next, PASS_KEYS, definition.dataType(), horizonMillis, this::addIfCovered);
    if (horizonMillis < millis) {
      recheckAtNanos = host.nanoTime() + ReplicaIndex.BATCH_NANOS;
      return false;
    }
    return next.equals(Position.END);
  }

  @SuppressWarnings("ByteBufferBackingArray") // Each key wraps a whole array.
  private List<byte[]> dueKeys(StoredValues values, SlotSet served, long millis) {
    List<byte[]> due = new ArrayList<>();
    for (Iterator<Entry> entries = upcoming.iterator(); entries.hasNext(); ) {
      Entry entry = entries.next();
      if (entry.dueMillis > millis) {
        break;
      }
      byte[] key = entry.key.array();
      if (served.has(HashSlot.of(key)) && values.dueMillis(key) == entry.dueMillis) {
        due.add(key);
      } else {
        entries.remove();
        count(entry, -1);
      }
    }
    return due;
  }

  private void addIfCovered(byte[] key, long dueMillis) {
    if (definition.covers(key)) {
      add(key, dueMillis);
    }
  }

  /** A full list keeps the earliest keys, and moves the horizon before the others. */
  private void add(byte[] key, long dueMillis) {
    if (dueMillis > horizonMillis) {
      return;
    }
    Entry entry = new Entry(dueMillis, ByteBuffer.wrap(key));
    if (upcoming.add(entry)) {
      count(entry, 1);
    }
    if (upcoming.size() > MAX_DUE_KEYS) {
      Entry last = upcoming.removeLast();
      count(last, -1);
      horizonMillis = Math.min(horizonMillis, last.dueMillis - 1);
    }
  }

  private void count(Entry entry, long sign) {
    memory.addBytes(sign * (PendingChanges.KEY_OVERHEAD_BYTES + entry.key.capacity()));
  }
}
