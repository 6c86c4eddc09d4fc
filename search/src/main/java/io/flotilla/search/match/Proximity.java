package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import java.util.List;

/**
 * SLOP and INORDER.
 *
 * @param slop the number of other words that may lie between the terms, in total
 */
public record Proximity(int slop, boolean inOrder) {
  /** No condition. */
  public static final Proximity ANY = new Proximity(Integer.MAX_VALUE, false);

  /** Sets the slop, where a negative one has no limit. */
  public Proximity withSlop(long words) {
    return new Proximity(words < 0 ? ANY.slop : (int) Math.min(words, ANY.slop), inOrder);
  }

  /** Whether one position can be chosen from each of these ascending lists, none of them empty. */
  boolean accepts(List<int[]> positions, Budget budget) {
    int[] chosen = new int[positions.size()];
    while (positions.size() > 1) {
      budget.work(chosen.length);
      int lowest = 0;
      int last = -1;
      for (int i = 0; i < chosen.length; i++) {
        int[] list = positions.get(i);
        while (inOrder && chosen[i] < list.length && list[chosen[i]] <= last) {
          chosen[i]++;
        }
        if (chosen[i] == list.length) {
          return false;
        }
        last = Math.max(last, list[chosen[i]]);
        lowest = list[chosen[i]] < positions.get(lowest)[chosen[lowest]] ? i : lowest;
      }
      if (last - positions.get(lowest)[chosen[lowest]] - (chosen.length - 1) <= slop) {
        return true;
      }
      chosen[lowest]++;
    }
    return true;
  }
}
