package io.flotilla.node.archive;

import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.proto.archive.MetadataRecord;
import io.flotilla.proto.archiving.CoordinatorProgress;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Shard;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Uploads each change of shards, users, settings, libraries and indexes, and each sync, while this
 * node leads the metadata group. Changes wait in a queue, so that they keep their times through an
 * outage of the store. Each record names the previous one, unless changes may have been lost in
 * between, so that a recovery can tell. Thread-safe.
 */
final class MetadataRecorder {
  /** Beyond this, or without memory, each change replaces the previous one. */
  static final int MAX_PENDING = 16;

  /** The record that is being uploaded and the latest one are kept even without memory. */
  private static final int MIN_PENDING = 2;

  /** The heap of a record's objects for each encoded byte, if it shares none of them. */
  private static final long HEAP_FACTOR = 3;

  private static final Duration MAX_BACKOFF = Duration.ofSeconds(5);

  private final HistoryGuard guard;
  private final ArchiveWriter writer;
  private final ArchiveContext context;
  private final RetriedTask task;
  private final Deque<MetadataRecord> pending = new ArrayDeque<>();
  private final Reservation memory;
  private boolean isCanceled;
  private MetadataState observed = MetadataState.getDefaultInstance();
  private OptionalLong queuedVersion = OptionalLong.empty();

  MetadataRecorder(HistoryGuard guard, Executor executor, ArchiveContext context) {
    this.guard = guard;
    this.writer = guard.writer();
    this.context = context;
    this.memory = writer.pool().open(MemoryUse.SNAPSHOTS);
    this.task = new RetriedTask("upload the metadata", executor, MAX_BACKOFF, context);
  }

  void tick(MetadataState state) {
    if (observe(state)) {
      task.startIfReady(this::uploadPending);
    }
  }

  /** Returns whether any change is pending. */
  private synchronized boolean observe(MetadataState state) {
    if (state.getVersion() != observed.getVersion()
        && !relevant(state).equals(relevant(observed))) {
      MetadataRecord.Builder record =
          MetadataRecord.newBuilder().setTimeMillis(context.nowMillis()).setMetadata(state);
      if (!hasRoomFor(state)) {
        pending.removeLast();
      } else {
        queuedVersion.ifPresent(record::setPreviousVersion);
      }
      pending.addLast(record.build());
      countPending();
      queuedVersion = OptionalLong.of(state.getVersion());
    }
    observed = state;
    return !pending.isEmpty();
  }

  /** An outage can last, so the records leave snapshots as much memory as they take. */
  private boolean hasRoomFor(MetadataState state) {
    long freeBytes = writer.pool().remainingBytes(MemoryUse.SNAPSHOTS);
    return pending.size() < MIN_PENDING
        || (pending.size() < MAX_PENDING
            && memory.bytes() + 2 * HEAP_FACTOR * state.getSerializedSize() <= freeBytes);
  }

  private void countPending() {
    long bytes = pending.stream().mapToLong(MetadataRecord::getSerializedSize).sum();
    memory.set(isCanceled ? 0 : HEAP_FACTOR * bytes);
  }

  private static List<?> relevant(MetadataState state) {
    return List.of(
        state.getShardsList().stream().map(Shard::getGroupId).toList(),
        state.getUsersList(),
        state.getSettingsList(),
        state.getLibrariesList(),
        state.getSearchIndexesList(),
        state.getFeatureLevel(),
        state.getArchive().getSyncedList());
  }

  private void uploadPending() throws IOException, InterruptedException {
    for (MetadataRecord next = oldest(); next != null; next = oldest()) {
      if (!guard.mayWrite() || !guard.claim()) {
        return;
      }
      writer.write(
          writer.keys().metadata(next.getMetadata().getVersion(), next.getTimeMillis()),
          next.toByteArray());
      synchronized (this) {
        pending.removeFirst();
        countPending();
      }
    }
  }

  private synchronized @Nullable MetadataRecord oldest() {
    return pending.peekFirst();
  }

  synchronized void report(CoordinatorProgress.Builder progress) {
    MetadataRecord oldest = pending.peekFirst();
    progress.setMetadataError(task.error());
    if (oldest == null) {
      progress.setMetadataVersion(observed.getVersion());
    } else {
      progress.setMetadataLagMillis(Math.max(1, context.nowMillis() - oldest.getTimeMillis()));
    }
  }

  void cancel() {
    task.cancel();
    synchronized (this) {
      isCanceled = true;
      countPending();
    }
  }
}
