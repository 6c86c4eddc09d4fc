package io.flotilla.node.archive;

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
  /** Beyond this, each change replaces the previous one. */
  static final int MAX_PENDING = 16;

  private static final Duration MAX_BACKOFF = Duration.ofSeconds(5);

  private final HistoryGuard guard;
  private final ArchiveWriter writer;
  private final ArchiveContext context;
  private final RetriedTask task;
  private final Deque<MetadataRecord> pending = new ArrayDeque<>();
  private MetadataState observed = MetadataState.getDefaultInstance();
  private OptionalLong queuedVersion = OptionalLong.empty();

  MetadataRecorder(HistoryGuard guard, Executor executor, ArchiveContext context) {
    this.guard = guard;
    this.writer = guard.writer();
    this.context = context;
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
      if (pending.size() == MAX_PENDING) {
        pending.removeLast();
      } else {
        queuedVersion.ifPresent(record::setPreviousVersion);
      }
      pending.addLast(record.build());
      queuedVersion = OptionalLong.of(state.getVersion());
    }
    observed = state;
    return !pending.isEmpty();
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
  }
}
