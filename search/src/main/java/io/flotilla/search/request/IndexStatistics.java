package io.flotilla.search.request;

import io.flotilla.search.common.Parts;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * Has all shards score with the statistics of the whole index. Thread-safe.
 *
 * <p>That takes one round to count and one to select. While an index does not change, the counts of
 * earlier searches replace the first round. The shards then count as they select, and the round is
 * repeated if any number was wrong, so the cache never affects a result.
 */
public final class IndexStatistics {
  private static final int ENTRIES = 1 << 14;
  private static final int COUNT_BITS = 40;
  private static final long COUNT_MASK = (1L << COUNT_BITS) - 1;
  private static final long[] UNKNOWN = {};

  // The keys of an index's last number of documents, and of whether the one before was the same.
  private static final long DOCUMENTS = -1;
  private static final long IS_STEADY = -2;

  /** Each entry has a count, and the rest of the hash that selected it. */
  private final AtomicLongArray entries = new AtomicLongArray(ENTRIES);

  /**
   * Returns the answers of the last round.
   *
   * @param ask runs a round, and returns answers that cover each slot once
   */
  public List<Reply> select(
      RowRequest request, long indexId, boolean hasOneShard, Function<Round, List<Reply>> ask) {
    long[] keys = request.scoring().statisticKeys();
    if (keys.length == 0) {
      return ask.apply(new Round(/* counts= */ false, /* selects= */ true, UNKNOWN));
    }
    long[] assumed = hasOneShard ? UNKNOWN : recall(indexId, keys);
    boolean selects = hasOneShard || assumed.length > 0;
    List<Reply> answers = ask.apply(new Round(/* counts= */ true, selects, assumed));
    List<Reply> counts = answers.stream().map(each -> Parts.at(each, Round.STATISTICS)).toList();
    long[] actual = IntStream.range(0, keys.length).mapToLong(i -> Parts.sum(counts, i)).toArray();
    if (hasOneShard ? answers.size() == 1 : Arrays.equals(assumed, actual)) {
      return answers;
    }
    remember(indexId, keys, actual);
    return ask.apply(new Round(/* counts= */ false, /* selects= */ true, actual));
  }

  private long[] recall(long indexId, long[] keys) {
    long documents = get(hash(indexId, 0, DOCUMENTS));
    long[] counts = LongStream.of(keys).map(key -> get(hash(indexId, documents, key))).toArray();
    boolean isSteady = get(hash(indexId, 0, IS_STEADY)) == 1;
    return isSteady && LongStream.of(counts).allMatch(count -> count >= 0) ? counts : UNKNOWN;
  }

  /** Almost every write changes the number of documents, which thus invalidates all counts. */
  private void remember(long indexId, long[] keys, long[] counts) {
    long documents = counts[0];
    put(hash(indexId, 0, IS_STEADY), get(hash(indexId, 0, DOCUMENTS)) == documents ? 1 : 0);
    put(hash(indexId, 0, DOCUMENTS), documents);
    for (int i = 0; i < keys.length; i++) {
      put(hash(indexId, documents, keys[i]), counts[i]);
    }
  }

  private static long hash(long indexId, long documents, long key) {
    return mix(mix(mix(indexId) + documents) + key);
  }

  private static long mix(long bits) {
    return new SplittableRandom(bits).nextLong();
  }

  /** Returns −1 if the count is unknown. */
  private long get(long hash) {
    long entry = entries.get((int) hash & (ENTRIES - 1));
    return (entry ^ hash) >>> COUNT_BITS == 0 ? entry & COUNT_MASK : -1;
  }

  private void put(long hash, long count) {
    entries.set((int) hash & (ENTRIES - 1), (hash & ~COUNT_MASK) | (count & COUNT_MASK));
  }
}
