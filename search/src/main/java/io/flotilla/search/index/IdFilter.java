package io.flotilla.search.index;

import io.flotilla.search.document.Layout;
import io.flotilla.statemachine.modules.bloom.BloomLayer;
import java.io.IOException;
import org.apache.lucene.index.LeafReader;
import org.apache.lucene.index.Terms;
import org.apache.lucene.index.TermsEnum;
import org.apache.lucene.util.BytesRef;
import org.apache.lucene.util.StringHelper;
import org.jspecify.annotations.Nullable;

/**
 * A Bloom filter of one segment's IDs, with about a byte per document. Without it, looking for a
 * key in every segment took half of the time of indexing a small value.
 */
final class IdFilter {
  /** Bounds the time for building a filter. Larger segments are few. */
  private static final int MAX_DOCUMENTS = 250_000;

  /** Adding so many IDs takes as long as one lookup in the segment. */
  private static final int IDS_PER_LOOKUP = 8;

  private static final double FALSE_POSITIVES = 0.02;

  private @Nullable BloomLayer filter;
  private long lookups;

  static long[] hash(BytesRef id) {
    return StringHelper.murmurhash3_x64_128(id);
  }

  /** Builds the filter once the lookups have cost as much as building it. */
  boolean mayContain(LeafReader segment, long[] hash) throws IOException {
    int documents = segment.maxDoc();
    if (filter == null && documents <= MAX_DOCUMENTS && ++lookups > documents / IDS_PER_LOOKUP) {
      filter = BloomLayer.withCapacity(documents, FALSE_POSITIVES);
      TermsEnum ids = Terms.getTerms(segment, Layout.ID).iterator();
      while (ids.next() != null) {
        long[] added = hash(ids.term());
        filter.add(added[0], added[1]);
      }
    }
    return filter == null || filter.contains(hash[0], hash[1]);
  }
}
