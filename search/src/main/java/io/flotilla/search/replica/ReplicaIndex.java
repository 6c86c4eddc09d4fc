package io.flotilla.search.replica;

import static java.util.Objects.requireNonNull;

import io.flotilla.search.index.IndexStats;
import io.flotilla.search.index.LuceneIndex;
import io.flotilla.search.replica.Due.Urgency;
import io.flotilla.search.replica.IndexScheduler.Lane;
import io.flotilla.search.replica.IndexState.Building;
import io.flotilla.search.replica.IndexState.Closed;
import io.flotilla.search.replica.IndexState.Failed;
import io.flotilla.search.replica.IndexState.Ready;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.transactions.Stamping;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.lucene.util.IORunnable;
import org.apache.lucene.util.IOUtils;
import org.jspecify.annotations.Nullable;

/**
 * One index of one replica, from its definition until it is dropped. After any failure it deletes
 * its files, and is rebuilt with backoff. {@link IndexState} shows the transitions.
 *
 * <p>{@link #step} and {@link #evict} run on the thread that has claimed the index from the {@link
 * IndexScheduler}. The other methods that are not private are thread-safe.
 */
public final class ReplicaIndex {
  /** While no search waits, changes collect for this long, so that they share a capture. */
  static final long BATCH_NANOS = 20_000_000;

  private static final long SECOND_NANOS = 1_000_000_000;
  private static final long MAX_BACKOFF_NANOS = 300 * SECOND_NANOS;

  /** Each maintenance writes a segment, so it is rarer while keys keep changing. */
  private static final long BUSY_MAINTENANCE_NANOS = 5 * SECOND_NANOS;

  /** How often a request checks whether the entries that it waits for have been applied. */
  private static final long RECHECK_NANOS = 500_000;

  /** How often postponed keys check for memory. */
  private static final long MEMORY_RECHECK_NANOS = 100_000_000;

  /** Puts a reconciliation that a search waits for ahead of the other queued ones. */
  private static final long AWAITED_HEAD_START_NANOS = 86_400 * SECOND_NANOS;

  /** What happens to the files when the index closes. */
  enum Ending {
    KEEP_FILES,
    DELETE_FILES
  }

  final Path directory;
  final IndexDefinition definition;

  private final ShardIndexer shard;
  private final IndexerHost host;
  private final IndexScheduler scheduler;
  private final PendingChanges pending;
  private final Backlog backlog = new Backlog();
  private final IndexUpdater updater;
  private final Queue<ViewRequest> requests = new ConcurrentLinkedQueue<>();
  private final AtomicLong rebuilds = new AtomicLong();

  /** Changes under this object's lock. */
  private volatile IndexState state = new Building(IndexState.EMPTY, 0, "");

  // Requests from other threads to the next step.
  private volatile @Nullable IOException readFailure;
  private volatile @Nullable Ending ending;

  // Confined to the steps.
  private @Nullable LuceneIndex lucene;

  /** Set instead of {@link #lucene} from an eviction until the next use. */
  private LuceneIndex.@Nullable Evicted evicted;

  private long builtBytes;
  private long backoffNanos;
  private long failedNanos;
  private long maintainedNanos;
  private long changedNanos;
  private boolean needsMaintenance;

  ReplicaIndex(Path directory, IndexDefinition definition, ShardIndexer shard) {
    this.directory = directory;
    this.definition = definition;
    this.shard = shard;
    this.host = shard.host;
    this.scheduler = shard.scheduler;
    this.pending = new PendingChanges(scheduler.memory);
    this.updater = new IndexUpdater(definition, host, scheduler.memory, pending, backlog);
    scheduler.memory.addIndexes(1);
    this.failedNanos = host.nanoTime();
    this.maintainedNanos = failedNanos;
    this.changedNanos = failedNanos;
  }

  /**
   * Requests a view of these slots that includes the log up to the read index. A later step
   * provides it, and the caller must close it. The future is canceled if the index closes, and
   * fails with a {@link CommandException} if the index has failed or lacks a document.
   */
  public void requestView(
      long readIndex, SlotSet slots, Stamping stamping, CompletableFuture<ShardView> result) {
    requests.add(new ViewRequest(readIndex, slots, stamping, result));
    if (ending == null) {
      schedule(Urgency.SEARCH, 0);
    } else {
      result.cancel(false);
    }
  }

  /** Whether a view would need no indexing now. */
  public boolean isUpToDate() {
    return state instanceof Ready && pending.keyCount() == 0;
  }

  /**
   * Like {@link #requestView}, but first tries to open the view on this thread, if the index {@link
   * #isUpToDate} and no other thread has claimed it. May block.
   */
  public void requestViewHere(
      long readIndex, SlotSet slots, Stamping stamping, CompletableFuture<ShardView> result) {
    if (isUpToDate() && scheduler.tryClaim(this)) {
      try {
        if (isOpen() && ending == null && readFailure == null) {
          ViewRequest request = new ViewRequest(readIndex, slots, stamping, result);
          runOrFail(() -> serve(request));
        }
      } finally {
        scheduler.release(this);
      }
    }
    if (!result.isDone()) {
      requestView(readIndex, slots, stamping, result);
    }
  }

  /** Leaves maintenance to a later step, because the search starts only when this returns. */
  private void serve(ViewRequest request) throws IOException {
    updater.update(requireNonNull(lucene), List.of(request));
    needsMaintenance = true;
    scheduleNext();
  }

  /** Has the index rebuilt, because a query could not read its files. */
  public void reportUnreadable(IOException cause) {
    readFailure = cause;
    schedule(Urgency.BACKLOG, 0);
  }

  public IndexStatus status() {
    return state.status(pending.keyCount() + updater.postponed.count(), rebuilds.get());
  }

  void scrub(IndexScrub.Opener opener) {
    long rebuildsBefore = rebuilds.get();
    try {
      if (state instanceof Ready) {
        IndexScrub.verify(directory, opener);
      }
    } catch (IOException e) {
      if (rebuilds.get() == rebuildsBefore) {
        reportUnreadable(e);
      }
    }
  }

  /** Keys that overflowed into dirty slots count as a backlog, unless searches wait anyway. */
  boolean isBacklogged() {
    int keys =
        pending.hasOverflowed() && state instanceof Ready ? Integer.MAX_VALUE : pending.keyCount();
    return backlog.isExceeded(keys, host.nanoTime());
  }

  void changed(byte[] key) {
    int keys = pending.addKey(key);
    if (keys == 1) {
      schedule(Urgency.ROUTINE, BATCH_NANOS);
    } else if (keys == Backlog.MIN_KEYS || keys == PendingChanges.OVERFLOW) {
      shard.lagging.add(this);
      schedule(Urgency.BACKLOG, 0);
    }
  }

  void cleared(SlotSet slots) {
    if (pending.addSlots(slots)) {
      schedule(Urgency.QUEUED, 0);
    }
  }

  /** Has all keys compared with their documents. */
  void reconcileAll() {
    synchronized (this) {
      pending.addAll();
      if (state instanceof Ready ready) {
        state = new Building(ready.stats(), 0, "");
      }
    }
    schedule(Urgency.QUEUED, 0);
  }

  /** Cancels the searches, and has a later step close the index. */
  void close(Ending how) {
    ending = how;
    failRequests(new CancellationException());
    schedule(Urgency.BACKLOG, 0);
  }

  boolean isClosed() {
    return state instanceof Closed;
  }

  /** Whether it holds a writer and a reader. Only the thread that has claimed it may ask. */
  boolean isOpen() {
    return lucene != null;
  }

  /** Whether it has dirty slots and has not failed. Only the thread that has claimed it may ask. */
  boolean needsReconciliation() {
    return !isClosed() && !(state instanceof Failed) && updater.hasDirtySlots();
  }

  private void schedule(Urgency urgency, long delayNanos) {
    if (!isClosed()) {
      scheduler.schedule(this, new Due(urgency, host.nanoTime() + delayNanos));
    }
  }

  /** Does a bounded amount of work, and schedules the next step if there is more. */
  void step(Lane lane) {
    if (ending == null
        && !(state instanceof Failed old && host.nanoTime() - old.retryAtNanos() < 0)) {
      runOrFail(() -> work(lane));
    }
    Ending how = ending;
    if (how != null) {
      end(how);
    } else if (state instanceof Failed failed) {
      failRequests(
          new CommandException(
              "LOADING The index has failed and will be rebuilt; see 'flotilla status'"));
      schedule(Urgency.QUEUED, failed.retryAtNanos() - host.nanoTime());
    }
    if (!mayLag()) {
      shard.lagging.remove(this);
    }
    if (mayLag()) { // Also if a write has added the index since the first check.
      shard.lagging.add(this);
    }
  }

  private boolean mayLag() {
    return !isClosed() && (pending.hasOverflowed() || backlog.isBatchDue(pending.keyCount()));
  }

  /** Commits and closes the files until the next step needs them, unless they are in use. */
  void evict() {
    LuceneIndex open = requireNonNull(lucene);
    runOrFail(() -> {
      evicted = open.closeIfIdle();
      if (evicted != null) {
        lucene = null;
        needsMaintenance = false;
        updater.expirations.clear();
        publish(open.stats());
      }
    });
  }

  private void runOrFail(IORunnable task) {
    try {
      task.run();
    } catch (CancellationException replicaClosed) {
      if (ending == null) {
        close(Ending.KEEP_FILES);
      }
    } catch (IOException
        | RuntimeException
        | InternalError
        | StackOverflowError
        | LinkageError
        | AssertionError e) {
      fail(e); // A mapped file reports an I/O error as an InternalError.
    }
  }

  private void work(Lane lane) throws IOException {
    IOException unreadable = readFailure;
    if (unreadable != null && (isOpen() || evicted != null)) {
      throw unreadable;
    }
    synchronized (this) {
      if (state instanceof Failed failed) {
        state = new Building(IndexState.EMPTY, 0, failed.error());
      }
    }
    updater.postponed.retry(scheduler.resources, pending, host.nanoTime());
    requests.removeIf(each -> each.result.isDone());
    boolean hasChanges = pending.keyCount() > 0;
    if (lane == Lane.BACKGROUND && mayReconcile()) {
      reconcile(open());
    }
    if ((isOpen() || evicted != null) && (hasChanges || needsMaintenance || !requests.isEmpty())) {
      update(open(), hasChanges);
    }
    CommandException incomplete = updater.postponed.error(host.nanoTime());
    if (incomplete != null && pending.keyCount() == 0 && !updater.hasDirtySlots()) {
      failRequests(incomplete);
    }
    scheduleNext();
  }

  private boolean mayReconcile() {
    return updater.hasDirtySlots() && scheduler.admitReconciliation(this, !requests.isEmpty());
  }

  private LuceneIndex open() throws IOException {
    if (lucene == null) {
      if (evicted != null) {
        lucene = evicted.open();
      } else {
        readFailure = null;
        shard.listen();
        Files.createDirectories(directory);
        lucene = LuceneIndex.open(directory, definition, scheduler.resources);
        builtBytes = lucene.stats().fileBytes();
      }
      evicted = null;
    }
    return lucene;
  }

  private void update(LuceneIndex open, boolean hasChanges) throws IOException {
    if (state instanceof Ready) {
      builtBytes = open.stats().fileBytes();
    }
    if (hasChanges || !requests.isEmpty()) {
      updater.update(open, List.copyOf(requests));
      requests.removeIf(each -> each.result.isDone());
      needsMaintenance = true;
    }
    if (hasChanges) {
      changedNanos = host.nanoTime();
    }
    boolean isBusy = state instanceof Ready && host.nanoTime() - changedNanos < SECOND_NANOS;
    if (needsMaintenance
        && host.nanoTime() - maintainedNanos >= (isBusy ? BUSY_MAINTENANCE_NANOS : SECOND_NANOS)) {
      maintainedNanos = host.nanoTime();
      needsMaintenance = open.maintain(maintainedNanos);
      publish(open.stats());
      if (requests.isEmpty() && !isBusy) {
        updater.expirations.clear();
      }
    }
  }

  private void reconcile(LuceneIndex open) throws IOException {
    updater.reconcile(open);
    needsMaintenance = true;
    backlog.recordProgress(host.nanoTime());
    // A build may take half of the headroom, so that it does not make the node reject writes.
    if (!(state instanceof Ready)
        && open.stats().fileBytes() - builtBytes > host.diskHeadroomBytes()) {
      throw new IOException("the disk has too little space for the index");
    }
    publish(open.stats());
    if (updater.progress() == 1) {
      pending.onReconciled();
    }
  }

  private synchronized void publish(IndexStats stats) {
    double progress = updater.progress();
    boolean isBuilt = progress == 1 && !pending.slots().equals(SlotSet.ALL);
    state =
        state instanceof Ready || isBuilt
            ? new Ready(stats, progress)
            : new Building(stats, progress == 1 ? 0 : progress, status().error());
  }

  /** A search that waits for a reconciliation leaves the threads for searches to other indexes. */
  private void scheduleNext() {
    boolean isBatchDue = backlog.isBatchDue(pending.keyCount());
    if (mayReconcile()) {
      schedule(Urgency.BACKLOG, 0);
    } else if (updater.hasDirtySlots()) {
      schedule(Urgency.QUEUED, requests.isEmpty() ? 0 : -AWAITED_HEAD_START_NANOS);
    } else if (!requests.isEmpty()) {
      long recheckNanos = updater.postponed.count() > 0 ? MEMORY_RECHECK_NANOS : RECHECK_NANOS;
      schedule(Urgency.SEARCH, pending.keyCount() > 0 ? 0 : recheckNanos);
    } else if (isBatchDue) {
      schedule(Urgency.BACKLOG, 0);
    } else if (pending.keyCount() > 0) {
      schedule(Urgency.ROUTINE, BATCH_NANOS);
    } else if (updater.postponed.count() > 0) {
      schedule(Urgency.ROUTINE, MEMORY_RECHECK_NANOS);
    } else if (needsMaintenance) {
      schedule(Urgency.ROUTINE, SECOND_NANOS);
    }
  }

  private void fail(Throwable cause) {
    boolean isRepeated =
        !status().error().isEmpty()
            || host.nanoTime() - failedNanos < backoffNanos + MAX_BACKOFF_NANOS;
    backoffNanos = Math.clamp(isRepeated ? 2 * backoffNanos : 0, SECOND_NANOS, MAX_BACKOFF_NANOS);
    failedNanos = host.nanoTime();
    // Other messages may quote a document.
    String error = cause instanceof IOException ? cause.toString() : cause.getClass().getName();
    rebuilds.incrementAndGet();
    synchronized (this) {
      state = new Failed(error, failedNanos + backoffNanos);
    }
    discard();
    try {
      IOUtils.rm(directory);
    } catch (IOException e) {
      cause.addSuppressed(e);
    }
    host.failed(definition.name(), cause);
    schedule(Urgency.QUEUED, backoffNanos);
  }

  /** Releases everything without a commit. */
  private void discard() {
    pending.addAll();
    updater.reset();
    evicted = null;
    if (lucene != null) {
      lucene.abort();
      lucene = null;
    }
  }

  private void failRequests(RuntimeException cause) {
    for (ViewRequest each = requests.poll(); each != null; each = requests.poll()) {
      each.result.completeExceptionally(cause);
    }
  }

  private void end(Ending how) {
    if (isClosed()) {
      return;
    }
    try {
      if (how == Ending.DELETE_FILES) {
        discard();
        IOUtils.rm(directory);
      } else if (lucene != null) {
        lucene.close();
      }
    } catch (IOException | RuntimeException e) {
      host.failed(definition.name(), e);
    } finally {
      discard();
      scheduler.memory.addIndexes(-1);
      synchronized (this) {
        state = new Closed();
      }
      shard.closed(this);
    }
  }
}
