package io.flotilla.search.aggregate;

import io.flotilla.search.common.Budget;
import io.flotilla.search.expression.Datum;
import java.util.Collection;
import java.util.List;

/** The state of one reducer for one group. */
interface Accumulator {
  void add(Datum[] row, Budget budget);

  /** The state for another node. */
  Collection<Datum> state();

  /** Adds another node's state. */
  void merge(List<Datum> state, Budget budget);

  Datum result();
}
