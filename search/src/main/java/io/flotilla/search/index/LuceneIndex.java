package io.flotilla.search.index;

import static java.util.Objects.requireNonNull;

import io.flotilla.search.document.DocumentMapper;
import io.flotilla.search.document.Fingerprint;
import io.flotilla.search.document.Layout;
import io.flotilla.search.document.SourceValue;
import io.flotilla.search.document.TextNorm;
import io.flotilla.search.schema.IndexDefinition;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.datatypes.Value;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.apache.lucene.document.Document;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.IndexWriter;
import org.apache.lucene.index.IndexWriterConfig;
import org.apache.lucene.index.IndexWriterConfig.OpenMode;
import org.apache.lucene.index.Term;
import org.apache.lucene.util.BytesRef;
import org.apache.lucene.util.IOUtils;
import org.jspecify.annotations.Nullable;

/**
 * One replica's index: a cache of the keyspace in a Lucene directory.
 *
 * <p>Only one thread at a time may use it, and that thread must not be interrupted. After any
 * exception but a {@link DocumentCostException}, the caller must {@link #abort} it.
 */
public final class LuceneIndex implements Closeable {
  /** Bounds the indexing that is repeated after a crash. */
  private static final long COMMIT_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** An index is idle once it has had fewer changes per second for {@link #IDLE_NANOS}. */
  private static final int BUSY_CHANGES = 100;

  private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(3);

  /** An index of up to this size is rebuilt so quickly that its commits need not be durable. */
  private static final long SMALL_INDEX_BYTES = 4 << 20;

  /** Lucene buffers a stored value, and its compressed form. */
  private static final int STORED_COPIES = 2;

  /**
   * Opens an index again after {@link #closeIfIdle}, and fails unless its files are still there.
   */
  public interface Evicted {
    LuceneIndex open() throws IOException;
  }

  private final IndexDefinition definition;
  private final IndexResources resources;
  private final IndexResources.Account heap;
  private final IndexFiles files;
  private final DocumentMapper mapper;
  private final MergePlanner planner;
  private final MergeRunner merges;
  private final IndexWriter writer;
  private Overlay overlay;
  private @Nullable Reconciliation reconciliation;
  private volatile IndexStats stats;
  private long changesSinceMaintenance = BUSY_CHANGES;
  private long busyAtNanos;
  private @Nullable Long commitAtNanos;
  private boolean isClosed;

  private LuceneIndex(
      IndexFiles files, IndexDefinition definition, IndexResources resources, OpenMode mode)
      throws IOException {
    this.definition = definition;
    this.resources = resources;
    this.files = files;
    mapper = new DocumentMapper(definition);
    planner = new MergePlanner(definition, resources);
    merges = new MergeRunner(resources, planner);
    writer =
        new IndexWriter(
            files,
            new IndexWriterConfig(null)
                .setCodec(VectorFormat.codec(definition))
                .setSimilarity(TextNorm.INDEXING)
                .setMergePolicy(planner)
                .setMergeScheduler(merges)
                .setOpenMode(mode)
                .setMaxFullFlushMergeWaitMillis(0)
                .setCommitOnClose(false));
    try {
      if (mode != OpenMode.APPEND) {
        writer.setLiveCommitData(IndexFiles.commitData(definition).entrySet(), false);
        // The reconciliation tries these keys again, because this version may accept them.
        writer.deleteDocuments(Layout.FAILED);
      }
      overlay = new Overlay(DirectoryReader.open(writer), null);
      stats = count(overlay);
    } catch (IOException | RuntimeException e) {
      IOUtils.closeWhileHandlingException(merges::stop, writer, files);
      throw e;
    }
    heap = resources.new Account();
    heap.updateSegments(overlay);
  }

  /** Opens an index. It is empty if its files are damaged, or of another version or definition. */
  public static LuceneIndex open(
      Path directory, IndexDefinition definition, IndexResources resources) throws IOException {
    return new LuceneIndex(
        IndexFiles.open(directory, definition, resources),
        definition,
        resources,
        OpenMode.CREATE_OR_APPEND);
  }

  /**
   * Indexes a key's current value, unless it is unchanged. Null or another type deletes the key.
   *
   * @throws DocumentCostException if the key keeps its old document; the index remains usable
   */
  public void put(byte[] key, @Nullable Value value) throws IOException {
    BytesRef id = Layout.id(key);
    Fingerprint reconciled = reconciliation == null ? null : reconciliation.mark(id);
    if (value == null || value.isEmpty() || !definition.dataType().holds(value)) {
      delete(id);
      return;
    }
    long bytes = SourceValue.sizeOf(value);
    try (DocumentCost cost =
        new DocumentCost(resources.openLease(), bytes, definition.fields().size())) {
      cost.budget.hold(bytes);
      replace(id, key, SourceValue.of(value), reconciled, cost);
    }
  }

  private void replace(
      BytesRef id,
      byte[] key,
      SourceValue source,
      @Nullable Fingerprint reconciled,
      DocumentCost cost)
      throws IOException {
    planner.largeValues.add(source.bytes());
    if (source.fingerprint().equals(reconciled)) {
      return;
    }
    Overlay.Entry entry = overlay.find(id);
    if (source.fingerprint().equals(entry.fingerprint())) {
      return;
    }
    cost.budget.hold((long) STORED_COPIES * source.bytes());
    Document document = mapper.map(id, key, source, cost.budget);
    if (document == null) {
      delete(id);
      return;
    }
    if (cost.isReserved()) {
      reopen(); // The files of the current segment may be cached on the heap.
      files.flushed(Long.MAX_VALUE);
      entry = overlay.find(id);
    }
    writer.updateDocument(entry.fingerprint() == null ? null : new Term(Layout.ID, id), document);
    overlay.replace(id, entry, source, document);
    changesSinceMaintenance++;
    if (cost.isReserved()) {
      reopen();
    }
    limitHeap();
  }

  private void delete(BytesRef id) throws IOException {
    Overlay.Entry entry = overlay.find(id);
    if (entry.fingerprint() != null) {
      writer.deleteDocuments(new Term(Layout.ID, id));
      overlay.delete(id, entry);
      changesSinceMaintenance++;
      limitHeap();
    }
  }

  /** Starts to compare these slots with the keyspace, and abandons any earlier comparison. */
  public void beginReconciliation(SlotSet slots) throws IOException {
    reopen();
    Reconciliation abandoned = reconciliation;
    reconciliation = overlay.reconcile(slots);
    IOUtils.close(abandoned);
  }

  /**
   * Like {@link #put}, for a key that the scan of a reconciliation found in ascending slot order.
   */
  public void putScanned(byte[] key, Value value) throws IOException {
    requireNonNull(reconciliation).prefetch(HashSlot.of(key));
    put(key, value);
  }

  /** Deletes the documents in the reconciled slots whose keys were not put since the beginning. */
  public void endReconciliation() throws IOException {
    try (Reconciliation finished = requireNonNull(reconciliation)) {
      reconciliation = null;
      finished.sweep(this::delete);
    }
    reopen();
    stats = count(overlay);
  }

  /** Returns a view of everything that was put so far, which the caller must close. */
  public IndexView view() throws IOException {
    if (!overlay.isSearchable()) {
      reopen();
    }
    try (IndexView view = overlay.view()) {
      limitHeap();
      return view.retain();
    }
  }

  /**
   * Empties the overlay, starts merges and commits when that is due. Call it every few seconds.
   *
   * @return false if it need not be called again before the next change
   */
  public boolean maintain(long nowNanos) throws IOException {
    merges.checkFailure();
    if (changesSinceMaintenance >= BUSY_CHANGES) {
      busyAtNanos = nowNanos;
    }
    changesSinceMaintenance = 0;
    boolean isIdle = nowNanos - busyAtNanos >= IDLE_NANOS;
    planner.setIdle(isIdle);
    writer.maybeMerge();
    // Read before reopening, so that the result of the last merge is not missed.
    boolean isMerging = merges.isBusy() || resources.areMergesPaused();
    if (commitAtNanos != null && nowNanos - commitAtNanos >= 0) {
      commitAtNanos = null;
      commit();
    }
    reopen();
    stats = count(overlay);
    if (commitAtNanos == null && writer.hasUncommittedChanges()) {
      commitAtNanos = nowNanos + COMMIT_INTERVAL_NANOS;
    }
    return !isIdle || isMerging || commitAtNanos != null;
  }

  /** The size at the last maintenance or reconciliation. Any thread may call this. */
  public IndexStats stats() {
    return stats;
  }

  private static IndexStats count(Overlay overlay) throws IOException {
    try (IndexView view = overlay.view()) {
      return view.stats();
    }
  }

  private void limitHeap() throws IOException {
    heap.update(
        writer.ramBytesUsed() + overlay.heapBytes(), files.ramBytesUsed(), files.hasOpenSegment());
    if (heap.mustFlush()) {
      reopen();
    }
  }

  private void commit() throws IOException {
    files.setDurable(overlay.fileBytes() + overlay.valueBytes() > SMALL_INDEX_BYTES);
    writer.commit();
  }

  private void reopen() throws IOException {
    DirectoryReader reader = DirectoryReader.openIfChanged(overlay.reader(), writer);
    if (reader != null) {
      Overlay previous = overlay;
      overlay = new Overlay(reader, previous);
      files.flushed(previous.valueBytes());
      previous.close();
      heap.updateSegments(overlay);
    }
    planner.largeValues.inspect(overlay.reader());
    heap.update(0, files.ramBytesUsed(), false);
  }

  /** Commits and closes the index. Returns null instead if it is merging or reconciling. */
  public @Nullable Evicted closeIfIdle() throws IOException {
    if (reconciliation != null) {
      return null;
    }
    planner.setIdle(true);
    reopen();
    writer.maybeMerge();
    merges.runTiny();
    merges.checkFailure();
    if (merges.isBusy()) {
      return null;
    }
    reopen();
    stats = count(overlay);
    Evicted evicted =
        evicted(files.path(), definition, resources, planner.largeValues.largestBytes());
    close();
    return evicted;
  }

  /** Static, so that the result does not retain the closed index. */
  private static Evicted evicted(
      Path directory,
      IndexDefinition definition,
      IndexResources resources,
      long largestValueBytes) {
    return () -> {
      LuceneIndex index =
          new LuceneIndex(
              IndexFiles.openAgain(directory, resources), definition, resources, OpenMode.APPEND);
      index.planner.largeValues.add(largestValueBytes);
      return index;
    };
  }

  /** Commits and closes the index. Merges are aborted. */
  @Override
  public void close() throws IOException {
    try {
      if (!isClosed) {
        merges.stop();
        commit();
      }
    } finally {
      abort();
    }
  }

  /** Closes the index without a commit. Never throws. */
  public void abort() {
    if (!isClosed) {
      isClosed = true;
      IOUtils.closeWhileHandlingException(
          merges::stop, reconciliation, overlay, writer, files, heap::close);
    }
  }
}
