package io.flotilla.search.common;

import io.flotilla.statemachine.command.CommandException;

/** The limits of definitions and requests. {@code docs/reference/limits.md} lists them. */
public enum SearchLimit {
  DEFINITION_BYTES(64 << 10, "bytes in an index definition"),
  FIELDS(256, "fields in an index"),
  DIMENSIONS(4096, "vector dimensions"),
  GRAPH_LINKS(128, "links per vector (M)"),
  CANDIDATES(3200, "candidates (EF_CONSTRUCTION or EF_RUNTIME)"),
  NEIGHBORS(10_000, "nearest neighbors"),
  QUERY_BYTES(1 << 20, "bytes in a query or expression"),
  /** Bounds all recursion. */
  DEPTH(64, "levels of nesting"),
  TERMS(10_000, "terms in a query or expression"),
  /** Bounds the automaton of one term, whose construction cannot be interrupted. */
  PATTERN_BYTES(256, "bytes in a fuzzy term or wildcard pattern"),
  RESULTS(1_000_000, "results (offset + count)"),
  PROPERTIES(1024, "properties in a request"),
  STEPS(256, "steps in an aggregation");

  private final int max;
  private final String unit;

  SearchLimit(int max, String unit) {
    this.max = max;
    this.unit = unit;
  }

  /** The largest valid amount. */
  public int max() {
    return max;
  }

  /** Returns the amount, or throws the client's error if it exceeds this limit. */
  public int check(long amount) {
    if (amount > max) {
      throw new CommandException("Limit exceeded: at most " + max + " " + unit);
    }
    return (int) amount;
  }
}
