package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HeapTally;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the keyspaces of one shard have in common: the time and log position of the running command,
 * the listeners and the counters. A command can therefore use several databases, and starting one
 * costs the same however many there are.
 *
 * <p>Confined to the shard loop.
 */
final class SharedKeyspaceState {
  final AccessStats accessStats = new AccessStats();
  final KeyspaceStats stats = new KeyspaceStats();
  final PagePool pagePool = new PagePool();
  final ValueCopies copies = new ValueCopies();
  final Tombstones tombstones = new Tombstones();
  final UndoRecord undo = new UndoRecord(this);

  /** The heap of the tables of all databases; see {@link TableHeap}. */
  final HeapTally heap = new HeapTally();

  /**
   * The keyspaces that have allocated their per-slot arrays; all others are empty. Its content and
   * order differ between replicas, so use it only for sums and the like.
   */
  Keyspace[] allocated = {};

  /** The version of the last change that kept a key's own version, by a hash of the key. */
  final long[] unversionedChanges = new long[1024];

  final List<DatabasesWalk> walks = new ArrayList<>();

  KeyspaceEventListener events = KeyspaceEventListener.NO_OP;
  @Nullable KeyChangeListener changeListener;
  @Nullable WriteListener writeListener;
  StoredValues.@Nullable Listener storeListener;

  boolean countsPackedSizes;
  boolean exactWatch;
  boolean hasUnpagedKeys;
  boolean holdsLongKeys;
  boolean writing;
  long now;
  long replicatedTime;
  long version;

  /** The tables of all databases. A slot has one exactly while it has keys. */
  int tables;

  boolean needsClockAdvance;
  long clockReads;

  void addAllocated(Keyspace keyspace) {
    allocated = Arrays.copyOf(allocated, allocated.length + 1);
    allocated[allocated.length - 1] = keyspace;
  }

  /** The size of the keys and values of all databases. */
  long dataBytes() {
    long bytes = 0;
    for (Keyspace keyspace : allocated) {
      bytes += keyspace.bytesOfAllSlots();
    }
    return bytes;
  }

  /** See {@link DatabasesWalk#limitMemory}. */
  void limitWalkMemory() {
    for (int i = 0; i < walks.size(); i++) {
      walks.get(i).limitMemory();
    }
  }

  void beginWrite(long replicatedTimeMillis, long writeVersion) {
    copies.begin();
    writing = true;
    now = replicatedTimeMillis;
    accessStats.setTime(now);
    replicatedTime = replicatedTimeMillis;
    version = writeVersion;
  }

  void beginRead(long nowMillis, long replicatedTimeMillis) {
    copies.begin();
    writing = false;
    now = nowMillis;
    accessStats.setTime(now);
    replicatedTime = replicatedTimeMillis;
    needsClockAdvance = false;
    stats.beginRead();
  }
}
