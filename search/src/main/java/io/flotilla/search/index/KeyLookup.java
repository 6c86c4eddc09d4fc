package io.flotilla.search.index;

import static java.util.Objects.requireNonNullElse;
import static org.apache.lucene.search.DocIdSetIterator.NO_MORE_DOCS;

import io.flotilla.search.document.Fingerprint;
import io.flotilla.search.document.Layout;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.lucene.index.BinaryDocValues;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.DocValues;
import org.apache.lucene.index.LeafReaderContext;
import org.apache.lucene.index.PostingsEnum;
import org.apache.lucene.index.SegmentReader;
import org.apache.lucene.index.Terms;
import org.apache.lucene.index.TermsEnum;
import org.apache.lucene.util.Bits;
import org.apache.lucene.util.BytesRef;
import org.jspecify.annotations.Nullable;

/** Finds the documents of keys in one reader. Not thread-safe. */
final class KeyLookup {
  /** A live document, numbered within the whole reader. */
  record Found(int doc, Fingerprint fingerprint) {}

  /** Receives a document and its ID, and returns whether to continue. */
  interface Visitor {
    boolean visit(BytesRef id, Found document) throws IOException;
  }

  /** The smallest first, because their filters make a miss cheap. */
  private final List<SegmentIds> segments = new ArrayList<>();

  private final Map<String, IdFilter> filters = new HashMap<>();

  /** Creates a lookup that shares the filters of the segments that an earlier one has too. */
  KeyLookup(DirectoryReader reader, @Nullable KeyLookup earlier) throws IOException {
    for (LeafReaderContext leaf : reader.leaves()) {
      String name = ((SegmentReader) leaf.reader()).getSegmentName();
      IdFilter filter =
          requireNonNullElse(earlier == null ? null : earlier.filters.get(name), new IdFilter());
      filters.put(name, filter);
      segments.add(new SegmentIds(leaf, filter));
    }
    segments.sort(Comparator.comparingInt(segment -> segment.leaf.reader().maxDoc()));
  }

  @Nullable Found find(BytesRef id) throws IOException {
    long[] hash = IdFilter.hash(id);
    for (SegmentIds segment : segments) {
      Found found =
          segment.filter.mayContain(segment.leaf.reader(), hash) && segment.ids.seekExact(id)
              ? segment.current()
              : null;
      if (found != null) {
        return found;
      }
    }
    return null;
  }

  /** Visits the live documents in an inclusive range of slots. */
  void forEach(int firstSlot, int lastSlot, Visitor visitor) throws IOException {
    BytesRef end = Layout.firstId(lastSlot + 1);
    for (SegmentIds segment : segments) {
      if (segment.ids.seekCeil(Layout.firstId(firstSlot)) == TermsEnum.SeekStatus.END) {
        continue;
      }
      for (BytesRef id = segment.ids.term();
          id != null && id.compareTo(end) < 0;
          id = segment.ids.next()) {
        Found found = segment.current();
        if (found != null && !visitor.visit(BytesRef.deepCopyOf(id), found)) {
          return;
        }
      }
    }
  }

  private static final class SegmentIds {
    final LeafReaderContext leaf;
    final TermsEnum ids;
    final IdFilter filter;
    private @Nullable PostingsEnum postings;
    private @Nullable BinaryDocValues fingerprints;

    SegmentIds(LeafReaderContext leaf, IdFilter filter) throws IOException {
      this.filter = filter;
      this.leaf = leaf;
      this.ids = Terms.getTerms(leaf.reader(), Layout.ID).iterator();
    }

    /** The live document of the current ID, if any. */
    @Nullable Found current() throws IOException {
      postings = ids.postings(postings, PostingsEnum.NONE);
      Bits live = leaf.reader().getLiveDocs();
      int doc = postings.nextDoc();
      while (doc != NO_MORE_DOCS && live != null && !live.get(doc)) {
        doc = postings.nextDoc();
      }
      return doc == NO_MORE_DOCS ? null : new Found(leaf.docBase + doc, fingerprint(doc));
    }

    private Fingerprint fingerprint(int doc) throws IOException {
      if (fingerprints == null || fingerprints.docID() > doc) {
        fingerprints = DocValues.getBinary(leaf.reader(), Layout.FINGERPRINT);
      }
      fingerprints.advanceExact(doc);
      return Fingerprint.decode(fingerprints.binaryValue());
    }
  }
}
