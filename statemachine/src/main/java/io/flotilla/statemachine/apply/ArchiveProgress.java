package io.flotilla.statemachine.apply;

import io.flotilla.proto.archive.ArchivedLog;
import io.flotilla.proto.archive.Flush;
import io.flotilla.proto.snapshot.ArchiveState;
import io.flotilla.proto.snapshot.ShardHead;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.keyspace.UndoRecord;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.TransactionId;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Snapshot header section with the shard's progress in an archive, and the flushes that are not
 * archived yet. Only the state machine knows whether a script or a transaction flushed, and the
 * replica that uploads an entry may have restarted since it applied it.
 */
final class ArchiveProgress implements SnapshotHeaderSection {
  /**
   * Beyond this, each flush replaces the previous one, so the earliest ones and the latest remain.
   * The limit is per database, so that frequent flushes of one cannot displace those of another.
   */
  static final int MAX_FLUSHES_PER_DATABASE = 256;

  /** A flush with its step, whose transaction ID is a string. */
  private static final int FLUSH_BYTES = 256;

  private static final int ALL_DATABASES = -1;

  private final Map<Integer, Deque<Flush>> flushesByDatabase = new TreeMap<>();
  private long generation;
  private boolean on;
  private long index;
  private @Nullable ArchivedLog log;

  /** The step that is being applied, if its flushes name it. Null between items. */
  private @Nullable TransactionId transaction;

  private boolean decides;

  boolean isOn() {
    return on;
  }

  /** The approximate memory of the flushes. */
  long bytes() {
    long flushes = 0;
    for (Deque<Flush> each : flushesByDatabase.values()) {
      flushes += each.size();
    }
    return FLUSH_BYTES * flushes;
  }

  void apply(LogEntry.Archived entry, long entryIndex) {
    boolean starts = entry.generation() > generation;
    if (!starts && !(on && entry.generation() == generation)) {
      return;
    }
    long confirmed = Math.min(entry.index(), entryIndex - 1);
    index = starts ? confirmed : Math.max(index, confirmed);
    if (index == confirmed) {
      log = entry.log();
    }
    generation = entry.generation();
    on = entry.on();
    for (Deque<Flush> flushes : flushesByDatabase.values()) {
      flushes.removeIf(flush -> !on || flush.getIndex() <= index);
    }
  }

  /** Records a successful write command if it is a flush. Archiving must be on. */
  void written(byte[] name, int database, long entryIndex, long timeMillis, UndoRecord undo) {
    boolean all = Ascii.equalsIgnoreCase(name, "FLUSHALL");
    if (all || Ascii.equalsIgnoreCase(name, "FLUSHDB")) {
      undo.saveOnce(this, this::saveFlushes);
      Flush.Builder flush =
          Flush.newBuilder()
              .setIndex(entryIndex)
              .setTimeMillis(timeMillis)
              .setDatabase(all ? ALL_DATABASES : database);
      if (transaction != null) {
        flush.getStepBuilder().setTransaction(transaction.toString()).setDecides(decides);
      }
      add(flush.build());
    }
  }

  private Runnable saveFlushes() {
    List<Flush> saved = flushesByDatabase.values().stream().flatMap(Deque::stream).toList();
    return () -> {
      flushesByDatabase.clear();
      saved.forEach(flush -> flushesOf(flush.getDatabase()).addLast(flush));
    };
  }

  /** Runs a DECIDE or COMMIT, and attributes its flushes to the transaction. */
  Reply inStep(TransactionId id, boolean isDecide, Supplier<Reply> step) {
    transaction = id;
    decides = isDecide;
    try {
      return step.get();
    } finally {
      transaction = null;
    }
  }

  private void add(Flush flush) {
    Deque<Flush> flushes = flushesOf(flush.getDatabase());
    if (flushes.size() == MAX_FLUSHES_PER_DATABASE || flush.equals(flushes.peekLast())) {
      flushes.removeLast();
    }
    flushes.addLast(flush);
  }

  private Deque<Flush> flushesOf(int database) {
    return flushesByDatabase.computeIfAbsent(database, first -> new ArrayDeque<>());
  }

  ArchiveState describe() {
    ArchiveState.Builder state =
        ArchiveState.newBuilder().setGeneration(generation).setOn(on).setIndex(index);
    if (log != null) {
      state.setLog(log);
    }
    flushesByDatabase.values().stream()
        .flatMap(Deque::stream)
        .sorted(Comparator.comparingLong(Flush::getIndex))
        .forEachOrdered(state::addFlushes);
    return state.build();
  }

  @Override
  public void save(ShardHead.Builder header) {
    if (generation != 0) {
      header.setArchive(describe());
    }
  }

  @Override
  public void restore(ShardHead header) {
    ArchiveState saved = header.getArchive();
    generation = saved.getGeneration();
    on = saved.getOn();
    index = saved.getIndex();
    log = saved.hasLog() ? saved.getLog() : null;
    saved.getFlushesList().forEach(flush -> flushesOf(flush.getDatabase()).addLast(flush));
  }
}
