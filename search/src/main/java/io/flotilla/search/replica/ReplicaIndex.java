package io.flotilla.search.replica;

import io.flotilla.search.index.IndexResources;
import io.flotilla.search.index.IndexStats;
import io.flotilla.search.index.LuceneIndex;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.lucene.util.IOUtils;
import org.jspecify.annotations.Nullable;

/**
 * One index of one replica, from its definition until it is dropped. After any failure it deletes
 * its files, and is rebuilt with backoff.
 *
 * <p>The public methods are thread-safe.
 */
public final class ReplicaIndex {
  private static final long SECOND_NANOS = 1_000_000_000;
  private static final long MAX_BACKOFF_NANOS = 300 * SECOND_NANOS;

  /** Each maintenance writes a segment, so it is rarer while keys keep changing. */
  private static final long BUSY_MAINTENANCE_NANOS = 5 * SECOND_NANOS;

  /** How often a request checks whether the entries that it waits for have been applied. */
  private static final long RECHECK_NANOS = 500_000;

  final Path directory;
  final IndexDefinition definition;
  final PendingChanges pending;

  private final Backlog backlog = new Backlog();

  private final IndexerHost host;
  private final IndexResources resources;
  private final IndexerMemory memory;
  private final Queue<ViewRequest> requests = new ConcurrentLinkedQueue<>();
  private volatile @Nullable IndexUpdater updater;
  private volatile @Nullable IOException readFailure;
  private volatile double progress;
  private volatile boolean restoring = true;
  private volatile String error = "";
  private volatile boolean closed;
  private final AtomicLong rebuilds = new AtomicLong();

  // Confined to the indexer's thread.
  private long builtBytes;
  private long backoffNanos;
  private long failedNanos;
  private long maintainedNanos;
  private long changedNanos;
  private boolean needsMaintenance;

  ReplicaIndex(
      Path directory,
      IndexDefinition definition,
      IndexerHost host,
      IndexResources resources,
      IndexerMemory memory) {
    this.directory = directory;
    this.definition = definition;
    this.host = host;
    this.resources = resources;
    this.memory = memory;
    this.pending = new PendingChanges(memory);
    memory.addIndexes(1);
    this.failedNanos = host.nanoTime();
    this.maintainedNanos = failedNanos;
    this.changedNanos = failedNanos;
  }

  /**
   * Requests a view of these slots that includes the log up to the read index. A later {@link
   * ShardIndexer#step} provides it, and the caller must close it. The future is canceled if the
   * index closes, and fails with a {@link CommandException} if the index has failed.
   */
  public void requestView(long readIndex, SlotSet slots, CompletableFuture<ShardView> result) {
    requests.add(new ViewRequest(readIndex, slots, result));
    if (closed) {
      result.cancel(false);
    }
  }

  /** Has the index rebuilt, because a query could not read its files. */
  public void reportUnreadable(IOException cause) {
    readFailure = cause;
    host.changed();
  }

  void scrub(IndexScrub.Opener opener) {
    IndexUpdater open = updater;
    try {
      if (open != null) {
        IndexScrub.verify(directory, opener);
      }
    } catch (IOException e) {
      if (Objects.equals(open, updater)) {
        reportUnreadable(e);
      }
    }
  }

  public IndexStatus status() {
    IndexUpdater open = updater;
    IndexStats stats = open == null ? IndexStatus.CLOSED.stats() : open.index.stats();
    return new IndexStatus(stats, progress, restoring, pending.keyCount(), rebuilds.get(), error);
  }

  /** Keys that overflowed into dirty slots count as a backlog, unless searches wait anyway. */
  boolean isBacklogged() {
    int keys = pending.hasOverflowed() && !restoring ? Integer.MAX_VALUE : pending.keyCount();
    return backlog.isExceeded(keys, host.nanoTime());
  }

  void replaced() {
    pending.addAll();
    restoring = true;
  }

  /** See {@link ShardIndexer#step}. */
  long step() {
    if (updater != null || host.nanoTime() - failedNanos >= backoffNanos) {
      try {
        return work(open());
      } catch (CancellationException replicaClosed) {
        throw replicaClosed;
      } catch (IOException
          | RuntimeException
          | InternalError
          | StackOverflowError
          | LinkageError
          | AssertionError e) {
        fail(e); // A mapped file reports an I/O error as an InternalError.
      }
    }
    failRequests(
        new CommandException(
            "LOADING The index has failed and will be rebuilt; see 'flotilla status'"));
    return SECOND_NANOS;
  }

  private IndexUpdater open() throws IOException {
    IndexUpdater open = updater;
    if (open == null) {
      readFailure = null;
      Files.createDirectories(directory);
      LuceneIndex index = LuceneIndex.open(directory, definition, resources);
      open = new IndexUpdater(index, definition, host, memory, pending, backlog);
      updater = open;
      builtBytes = index.stats().fileBytes();
    }
    return open;
  }

  private long work(IndexUpdater open) throws IOException {
    IOException unreadable = readFailure;
    if (unreadable != null) {
      throw unreadable;
    }
    if (!restoring) {
      builtBytes = open.index.stats().fileBytes();
    }
    boolean hasChanges = pending.keyCount() > 0;
    if (open.hasDirtySlots()) {
      reconcile(open);
    }
    if (hasChanges || !requests.isEmpty()) {
      open.update(List.copyOf(requests));
      requests.removeIf(each -> each.result.isDone());
      needsMaintenance = true;
    }
    if (hasChanges) {
      changedNanos = host.nanoTime();
    }
    boolean isBusy = !restoring && host.nanoTime() - changedNanos < SECOND_NANOS;
    if (needsMaintenance
        && host.nanoTime() - maintainedNanos >= (isBusy ? BUSY_MAINTENANCE_NANOS : SECOND_NANOS)) {
      maintainedNanos = host.nanoTime();
      needsMaintenance = open.index.maintain(maintainedNanos);
    }
    if (pending.keyCount() > 0 || open.hasDirtySlots()) {
      return 0;
    }
    if (!requests.isEmpty()) {
      return RECHECK_NANOS;
    }
    if (hasChanges) {
      return ShardIndexer.BATCH_NANOS;
    }
    return needsMaintenance ? SECOND_NANOS : Long.MAX_VALUE;
  }

  private void reconcile(IndexUpdater open) throws IOException {
    open.reconcile();
    needsMaintenance = true;
    progress = open.progress();
    backlog.recordProgress(host.nanoTime());
    // A build may take half of the headroom, so that it does not make the node reject writes.
    if (restoring && open.index.stats().fileBytes() - builtBytes > host.diskHeadroomBytes()) {
      throw new IOException("the disk has too little space for the index");
    }
    if (progress == 1 && !pending.slots().equals(SlotSet.ALL)) {
      restoring = false;
      error = "";
    }
    if (progress == 1) {
      pending.onReconciled();
    }
  }

  private void fail(Throwable cause) {
    boolean isRepeated =
        !error.isEmpty() || host.nanoTime() - failedNanos < backoffNanos + MAX_BACKOFF_NANOS;
    backoffNanos = Math.clamp(isRepeated ? 2 * backoffNanos : 0, SECOND_NANOS, MAX_BACKOFF_NANOS);
    failedNanos = host.nanoTime();
    // Other messages may quote a document.
    error = cause instanceof IOException ? cause.toString() : cause.getClass().getName();
    progress = 0;
    rebuilds.incrementAndGet();
    discardWriter();
    try {
      IOUtils.rm(directory);
    } catch (IOException e) {
      cause.addSuppressed(e);
    }
    host.failed(definition.name(), cause);
  }

  private void discardWriter() {
    IndexUpdater open = updater;
    updater = null;
    replaced();
    if (open != null) {
      open.index.abort();
    }
  }

  private void failRequests(RuntimeException cause) {
    for (ViewRequest each = requests.poll(); each != null; each = requests.poll()) {
      each.result.completeExceptionally(cause);
    }
  }

  /** Closes the index, and either commits its files for the next start or deletes them. */
  void close(boolean keepFiles) {
    closed = true;
    memory.addIndexes(-1);
    failRequests(new CancellationException());
    IndexUpdater open = updater;
    try {
      if (!keepFiles) {
        discardWriter();
        IOUtils.rm(directory);
      } else if (open != null) {
        open.index.close();
        updater = null;
      }
    } catch (IOException | RuntimeException e) {
      host.failed(definition.name(), e);
    } finally {
      discardWriter();
    }
  }
}
