package io.flotilla.statemachine.modules.json.path;

import java.util.List;

/**
 * One step of a path.
 *
 * @param descends whether the selectors also apply to all descendants, as after {@code ..}
 */
record Segment(boolean descends, List<Selector> selectors) {
  boolean isStatic() {
    return !descends
        && selectors.size() == 1
        && (selectors.getFirst() instanceof Selector.Name
            || selectors.getFirst() instanceof Selector.Index);
  }
}
