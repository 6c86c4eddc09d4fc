package io.flotilla.search.match;

import static org.apache.lucene.search.DocIdSetIterator.NO_MORE_DOCS;

import io.flotilla.search.common.Budget;
import io.flotilla.search.document.Layout;
import io.flotilla.search.document.TextNorm;
import io.flotilla.search.schema.FieldDefinition;
import java.io.IOException;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.lucene.index.IndexReader;
import org.apache.lucene.index.LeafReader;
import org.apache.lucene.index.NumericDocValues;
import org.jspecify.annotations.Nullable;

/** Reads the {@link TextNorm}s of a segment's documents, in ascending order. */
final class SegmentNorms {
  /** The number of words in each field of a segment. An entry ends with its segment. */
  private static final Map<IndexReader.CacheKey, Map<String, Long>> WORDS =
      Collections.synchronizedMap(new WeakHashMap<>());

  private final @Nullable NumericDocValues[] norms;

  SegmentNorms(LeafReader segment, List<FieldDefinition> fields) throws IOException {
    norms = new NumericDocValues[fields.size()];
    for (int i = 0; i < norms.length; i++) {
      norms[i] = segment.getNormValues(Layout.name(fields.get(i)));
    }
  }

  /** The norm of the field at this index of the list, or 0 if the document lacks it. */
  long of(int field, int doc) throws IOException {
    return of(norms[field], doc);
  }

  static long of(@Nullable NumericDocValues norms, int doc) throws IOException {
    return norms != null && norms.advanceExact(doc) ? norms.longValue() : 0;
  }

  /** Counts a field's words in a whole segment. Lucene's own total includes the stems. */
  static long countWords(LeafReader segment, String field, Budget budget) throws IOException {
    IndexReader.CacheHelper cache = segment.getCoreCacheHelper();
    Map<String, Long> known =
        cache == null
            ? new HashMap<>()
            : WORDS.computeIfAbsent(cache.getKey(), absent -> new ConcurrentHashMap<>(2));
    Long words = known.get(field);
    if (words == null) {
      long sum = 0;
      NumericDocValues norms = segment.getNormValues(field);
      while (norms != null && norms.nextDoc() != NO_MORE_DOCS) {
        budget.work(1);
        sum += TextNorm.words(norms.longValue());
      }
      words = sum;
      known.put(field, words);
    }
    return words;
  }
}
