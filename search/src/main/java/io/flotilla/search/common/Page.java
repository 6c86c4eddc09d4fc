package io.flotilla.search.common;

import java.util.List;

/** The results that LIMIT selects, from an offset to an exclusive end. */
public record Page(int offset, int end) {
  /** The results without a LIMIT. */
  public static final Page DEFAULT = new Page(0, 10);

  /** Parses an offset and a count. */
  public static Page parse(ArgumentCursor in) {
    int offset = SearchLimit.RESULTS.check(in.nextLong(0));
    int count = SearchLimit.RESULTS.check(in.nextLong(0));
    return new Page(offset, SearchLimit.RESULTS.check((long) offset + count));
  }

  /** Returns this part of a list. */
  public <T> List<T> of(List<T> results) {
    return results.subList(Math.min(offset, results.size()), Math.min(end, results.size()));
  }
}
