package io.flotilla.search.common;

/** The limits of definitions and requests. {@code docs/reference/limits.md} lists them. */
public enum SearchLimit {
  DEFINITION_BYTES(64 << 10, "bytes in an index definition"),
  FIELDS(256, "fields in an index"),
  DIMENSIONS(32_768, "vector dimensions"),
  GRAPH_LINKS(128, "links per vector (M)"),
  CANDIDATES(3200, "candidates (EF_CONSTRUCTION or EF_RUNTIME)"),
  NEIGHBORS(10_000, "nearest neighbors"),
  QUERY_BYTES(1 << 20, "bytes in a query or expression"),
  PARAMETER_BYTES(1 << 20, "bytes in all uses of parameters"),
  /** Bounds the recursion of expressions. */
  DEPTH(64, "levels of nesting"),
  /** Query builders add a level for each operator. */
  QUERY_DEPTH(256, "levels of nesting"),
  TERMS(10_000, "terms in a query or expression"),
  /** Matching a phrase against one document cannot be interrupted. */
  PHRASE_WORDS(256, "words in a phrase"),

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
      throw SearchErrors.limitExceeded(max, unit);
    }
    return (int) amount;
  }
}
