package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.TopK;
import io.flotilla.search.expression.Datum;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import org.apache.lucene.util.BytesRef;

/** Keeps a shard's first hits by one value. Ties are ordered by key. */
public final class Ranking {
  private static final int ENTRY_BYTES = 96;

  /** A hit that was kept, with its number in the view. */
  public record Ranked(int number, Datum value, BytesRef key, double score) {}

  private final boolean descending;
  private final Comparator<BytesRef> keyOrder;
  private final TopK<Ranked> first;

  Ranking(int limit, boolean descending, Comparator<BytesRef> keyOrder, Budget budget) {
    this.keyOrder = keyOrder;
    this.descending = descending;
    this.first =
        new TopK<>(
            limit,
            (a, b) -> {
              int order = Datum.compare(a.value, b.value, descending);
              return order != 0 ? order : keyOrder.compare(a.key, b.key);
            },
            ranked -> ENTRY_BYTES + ranked.value.bytes() + ranked.key.length,
            budget);
  }

  /** Keeps the hit if it is among the first so far. Its key is read only if that is necessary. */
  public void offer(Hit hit, Datum value, double score) throws IOException {
    Ranked last = first.threshold();
    int order = last == null ? -1 : Datum.compare(value, last.value, descending);
    if (last == null
        || order < 0
        || (order == 0 && keyOrder.compare(hit.document().key(), last.key) < 0)) {
      first.offer(
          new Ranked(hit.number(), value, BytesRef.deepCopyOf(hit.document().key()), score));
    }
  }

  /** The kept hits in their order. */
  public List<Ranked> sorted() {
    return first.sorted();
  }

  /** The kept hits in the order in which documents can be read. */
  public List<Ranked> byNumber() {
    return sorted().stream().sorted(Comparator.comparingInt(Ranked::number)).toList();
  }
}
