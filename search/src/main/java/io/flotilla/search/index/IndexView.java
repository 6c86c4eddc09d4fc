package io.flotilla.search.index;

import static org.apache.lucene.search.DocIdSetIterator.NO_MORE_DOCS;

import io.flotilla.search.document.Layout;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.List;
import org.apache.lucene.index.IndexReader;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.index.PostingsEnum;
import org.apache.lucene.index.SegmentReader;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.Query;
import org.apache.lucene.search.ScoreMode;
import org.apache.lucene.search.Weight;
import org.apache.lucene.search.similarities.Similarity;
import org.apache.lucene.util.Bits;

/**
 * An immutable state of an index. It is thread-safe and reference-counted, and may outlive the
 * index.
 */
public final class IndexView implements AutoCloseable {
  private final IndexReader reader;

  /** Lucene builds these lazily and without a lock, but a query must use those of its weight. */
  private final List<LeafReaderContext> leaves;

  /**
   * The documents that were replaced or deleted after the reader was opened, in ascending order.
   */
  private final int[] hidden;

  private final long fileBytes;
  private final long overlayBytes;

  IndexView(IndexReader reader, int[] hidden, long fileBytes, long overlayBytes) {
    this.fileBytes = fileBytes;
    this.overlayBytes = overlayBytes;
    this.reader = reader;
    this.leaves = reader.leaves();
    this.hidden = hidden;
  }

  /** Adds a reference, which needs its own {@link #close}. */
  public IndexView retain() {
    reader.incRef();
    return this;
  }

  /** The heap of its recent documents, which the index counts only until it reopens its reader. */
  public long overlayBytes() {
    return overlayBytes;
  }

  /** The segments, including those of the overlay. */
  public List<LeafReaderContext> leaves() {
    return leaves;
  }

  /** Prepares a query. Its matches must be checked against {@link #liveDocs}. */
  public Weight prepare(Query query, boolean needsScores, Similarity similarity)
      throws IOException {
    IndexSearcher searcher = new IndexSearcher(reader);
    searcher.setQueryCache(null);
    searcher.setSimilarity(similarity);
    return searcher.createWeight(
        searcher.rewrite(query),
        needsScores ? ScoreMode.COMPLETE : ScoreMode.COMPLETE_NO_SCORES,
        1);
  }

  /** The documents of a segment that are current. */
  public Bits liveDocs(LeafReaderContext leaf) {
    Bits undeleted = leaf.reader().getLiveDocs();
    return new Bits() {
      @Override
      public boolean get(int doc) {
        return (undeleted == null || undeleted.get(doc))
            && Arrays.binarySearch(hidden, leaf.docBase + doc) < 0;
      }

      @Override
      public int length() {
        return leaf.reader().maxDoc();
      }
    };
  }

  /** Whether the HNSW fields of this segment have graphs. */
  public static boolean hasGraphs(LeafReaderContext leaf) {
    return leaf.reader() instanceof SegmentReader segment
        && VectorFormat.hasGraphs(segment.getSegmentInfo().info);
  }

  /** Counts the documents of all slots. */
  public IndexStats stats() throws IOException {
    long failures = 0;

    for (LeafReaderContext leaf : leaves()) {
      Bits live = liveDocs(leaf);
      PostingsEnum failed = leaf.reader().postings(Layout.FAILED, PostingsEnum.NONE);
      while (failed != null && failed.nextDoc() != NO_MORE_DOCS) {
        failures += live.get(failed.docID()) ? 1 : 0;
      }
    }
    return new IndexStats(reader.numDocs() - failures - hidden.length, failures, fileBytes);
  }

  /** Releases one reference. */
  @Override
  public void close() {
    try {
      reader.decRef();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
