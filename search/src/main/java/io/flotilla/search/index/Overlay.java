package io.flotilla.search.index;

import io.flotilla.search.document.DocumentMapper;
import io.flotilla.search.document.Fingerprint;
import io.flotilla.search.document.SourceValue;
import io.flotilla.search.document.TextNorm;
import io.flotilla.statemachine.bytes.SlotSet;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.lucene.document.Document;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.IndexReader;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.index.MultiReader;
import org.apache.lucene.index.SegmentCommitInfo;
import org.apache.lucene.index.SegmentReader;
import org.apache.lucene.index.memory.MemoryIndex;
import org.apache.lucene.util.BytesRef;
import org.jspecify.annotations.Nullable;

/**
 * A reader and the changes since it was opened.
 *
 * <p>Reopening a reader writes a segment, which takes milliseconds. While the changes are few, a
 * view instead hides their old documents, and adds each new one as a {@code MemoryIndex}.
 */
final class Overlay implements Closeable {
  /** Each document adds a segment to every search. */
  private static final int MAX_DOCUMENTS = 32;

  private static final int CHANGE_BYTES = 128;

  /** The first blocks of a {@code MemoryIndex}. */
  private static final int MEMORY_INDEX_BYTES = 72 << 10;

  /** A term in a document and in its {@code MemoryIndex}. */
  private static final int TERM_BYTES = 160;

  /** The copies of a value in those two. */
  private static final int VALUE_COPIES = 4;

  /** The state of one key. */
  static final class Entry {
    /** Its document in the reader, or −1. */
    private int hiddenDoc = -1;

    private @Nullable Fingerprint fingerprint;
    private @Nullable Document document;
    private @Nullable IndexReader searchable;

    /** The heap of the values and terms in those two. */
    private long contentBytes;

    /** The fingerprint of its current document, or null if it has none. */
    @Nullable Fingerprint fingerprint() {
      return fingerprint;
    }
  }

  private final DirectoryReader reader;
  private final KeyLookup lookup;
  private final Map<BytesRef, Entry> changes = new HashMap<>();
  private long fileBytes;
  private long readerBytes;
  private int mappings;
  private long valueBytes;
  private long bytes;
  private int searchables;
  private @Nullable IndexView view;

  /** Takes over one reference to the reader. */
  Overlay(DirectoryReader reader, @Nullable Overlay previous) throws IOException {
    this.reader = reader;
    this.lookup = new KeyLookup(reader, previous == null ? null : previous.lookup);
    for (LeafReaderContext leaf : reader.leaves()) {
      SegmentCommitInfo segment = ((SegmentReader) leaf.reader()).getSegmentInfo();
      fileBytes += segment.sizeInBytes();
      mappings += segment.info.getUseCompoundFile() ? 1 : segment.info.files().size();
      readerBytes += IndexResources.segmentBytes(leaf.reader().getFieldInfos().size());
    }
  }

  /** The heap of the reader's open segments. */
  long readerBytes() {
    return readerBytes;
  }

  /** The most files that the reader maps. Version 0.3.0 wrote no compound files. */
  int mappings() {
    return mappings;
  }

  /** The size of the reader's files. */
  long fileBytes() {
    return fileBytes;
  }

  DirectoryReader reader() {
    return reader;
  }

  /** Starts a reconciliation of the reader, which must include all changes. */
  Reconciliation reconcile(SlotSet slots) throws IOException {
    return new Reconciliation(reader, new KeyLookup(reader, lookup), slots);
  }

  Entry find(BytesRef id) throws IOException {
    Entry entry = changes.get(id);
    if (entry == null) {
      entry = new Entry();
      KeyLookup.Found found = lookup.find(id);
      if (found != null) {
        entry.hiddenDoc = found.doc();
        entry.fingerprint = found.fingerprint();
      }
    }
    return entry;
  }

  void delete(BytesRef id, Entry entry) {
    closeView();
    changes.put(id, entry);
    bytes += CHANGE_BYTES + id.length;
    searchables -= entry.searchable == null ? 0 : 1;
    entry.fingerprint = null;
    entry.document = null;
    entry.searchable = null;
  }

  void replace(BytesRef id, Entry entry, SourceValue value, Document document) {
    delete(id, entry);
    entry.fingerprint = value.fingerprint();
    entry.document = isSearchable() ? document : null;
    valueBytes += value.bytes();
    entry.contentBytes =
        isSearchable()
            ? (long) value.bytes() * VALUE_COPIES + DocumentMapper.countTerms(document) * TERM_BYTES
            : 0;
    bytes += entry.contentBytes;
  }

  /** Whether the changes are few enough for {@link #view}. */
  boolean isSearchable() {
    return changes.size() <= MAX_DOCUMENTS;
  }

  long valueBytes() {
    return valueBytes;
  }

  /**
   * Includes the stored values, which the writer does not count although their file may be cached.
   */
  long heapBytes() {
    return bytes + valueBytes + (long) searchables * MEMORY_INDEX_BYTES;
  }

  /** Returns a new reference to the view of the current state. */
  IndexView view() throws IOException {
    if (view == null) {
      List<IndexReader> parts = new ArrayList<>(List.of(reader));
      long overlayBytes = 0;
      for (Entry entry : changes.values()) {
        if (entry.document != null && entry.searchable == null) {
          MemoryIndex memory = MemoryIndex.fromDocument(entry.document, null);
          memory.setSimilarity(TextNorm.INDEXING);
          memory.freeze();
          entry.searchable = memory.createSearcher().getIndexReader();
          searchables++;
        }
        if (entry.searchable != null) {
          parts.add(entry.searchable);
          overlayBytes += MEMORY_INDEX_BYTES + entry.contentBytes;
        }
      }
      int[] hidden =
          changes.values().stream()
              .mapToInt(entry -> entry.hiddenDoc)
              .filter(doc -> doc >= 0)
              .sorted()
              .toArray();
      view =
          new IndexView(
              new MultiReader(parts.toArray(IndexReader[]::new), false),
              hidden,
              fileBytes,
              overlayBytes);
    }
    return view.retain();
  }

  private void closeView() {
    IndexView previous = view;
    view = null;
    if (previous != null) {
      previous.close();
    }
  }

  @Override
  public void close() throws IOException {
    closeView();
    reader.decRef();
  }
}
