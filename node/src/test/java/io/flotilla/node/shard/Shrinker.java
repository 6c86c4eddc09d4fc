package io.flotilla.node.shard;

import java.util.Arrays;
import java.util.function.Predicate;

/**
 * Minimizes a {@link Tape} whose run fails, keeping the failure. First removes ranges of segments,
 * from half of the tape down to single segments. Then zeroes the draws of ranges, since 0 is always
 * the simplest choice (the first option, no fault, no delay).
 */
final class Shrinker {
  /**
   * Ranges overlap, so that this many cover each segment. A removal disturbs the rest of a run, and
   * a short one keeps a rare failure hardly more often than a long one, which gains far more.
   */
  private static final int OVERLAP = 8;

  private final Predicate<int[][]> fails;
  private int triesLeft;

  /**
   * Creates a single-use shrinker.
   *
   * @param fails whether the run on these segments fails
   * @param tries the maximum number of runs
   */
  Shrinker(Predicate<int[][]> fails, int tries) {
    this.fails = fails;
    this.triesLeft = tries;
  }

  /** Returns the simplest failing tape found, starting from this failing one. */
  int[][] shrink(int[][] tape) {
    int[][] best = tape;
    int before;
    do {
      before = best.length;
      best = shortened(best);
    } while (best.length < before && triesLeft > 0);
    return zeroed(best);
  }

  private boolean stillFails(int[][] candidate) {
    return triesLeft-- > 0 && fails.test(candidate);
  }

  private int[][] shortened(int[][] tape) {
    int[][] best = tape;
    for (int size = Math.max(1, best.length / 2); size > 0 && triesLeft > 0; size /= 2) {
      int from = best.length - size;
      while (from >= 0 && triesLeft > 0) {
        int[][] candidate = new int[best.length - size][];
        System.arraycopy(best, 0, candidate, 0, from);
        System.arraycopy(best, from + size, candidate, from, best.length - from - size);
        if (stillFails(candidate)) {
          best = candidate;
          from -= size;
        } else {
          from -= Math.max(1, size / OVERLAP);
        }
      }
    }
    return best;
  }

  private int[][] zeroed(int[][] tape) {
    int[][] best = tape;
    for (int size = Math.max(1, best.length / 4); size > 0 && triesLeft > 0; size /= 2) {
      for (int from = 0; from + size <= best.length && triesLeft > 0; from += size) {
        int[][] candidate = best.clone();
        for (int i = from; i < from + size; i++) {
          candidate[i] = new int[best[i].length];
        }
        if (!Arrays.deepEquals(candidate, best) && stillFails(candidate)) {
          best = candidate;
        }
      }
    }
    return best;
  }
}
