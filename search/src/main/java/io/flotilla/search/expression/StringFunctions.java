package io.flotilla.search.expression;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.SearchErrors;
import java.util.ArrayList;
import java.util.List;

/** The functions on strings. Offsets and lengths count bytes. */
final class StringFunctions {
  private StringFunctions() {}

  /** {@code contains(text, part)}: the number of occurrences. */
  static Datum contains(Datum[] values, Budget budget) {
    String text = values[0].text();
    String part = values[1].text();
    int count = 0;
    for (int at = 0; at + part.length() <= text.length(); at++) {
      budget.work(1 + part.length() / 64);
      count += text.startsWith(part, at) ? 1 : 0;
    }
    return Datum.of(count);
  }

  /** {@code substr(text, offset, length)}. Negative numbers count from the end. */
  static Datum substring(Datum[] values) {
    String text = values[0].text();
    long offset = (int) values[1].number();
    long length = (int) values[2].number();
    if (offset < -text.length()) {
      return Datum.of("");
    }
    int from = Math.clamp(offset < 0 ? text.length() + offset : offset, 0, text.length());
    int to = Math.clamp(length + (length < 0 ? text.length() : from), from, text.length());
    return Datum.of(text.substring(from, to));
  }

  /** {@code split(text, [separators], [characters to trim])}. */
  static Datum split(Datum[] values, Budget budget) {
    String text = values[0].text();
    boolean[] separators = characters(values.length > 1 ? values[1].text() : ",");
    boolean[] trimmed = characters(values.length > 2 ? values[2].text() : " ");
    List<Datum> parts = new ArrayList<>();
    int from = -1;
    int to = 0;
    for (int at = 0; at <= text.length(); at++) {
      if (at == text.length() || separators[text.charAt(at)]) {
        if (from >= 0) {
          budget.memory(Datum.OVERHEAD_BYTES);
          parts.add(Datum.of(text.substring(from, to)));
        }
        from = -1;
      } else if (!trimmed[text.charAt(at)]) {
        from = from < 0 ? at : from;
        to = at + 1;
      }
    }
    return new Datum.Items(parts);
  }

  private static boolean[] characters(String text) {
    boolean[] set = new boolean[256];
    text.chars().forEach(c -> set[c] = true);
    return set;
  }

  /** {@code format(pattern, value...)}. */
  static Datum format(Datum[] values) {
    String pattern = values[0].text();
    StringBuilder result = new StringBuilder();
    int next = 1;
    for (int at = 0; at < pattern.length(); at++) {
      if (pattern.charAt(at) != '%' || pattern.startsWith("%", ++at)) {
        result.append(pattern.charAt(at));
      } else if (pattern.startsWith("s", at) && next < values.length) {
        result.append(values[next++].text());
      } else {
        throw SearchErrors.badArgument("format", "expected %% or one %s for each value");
      }
    }
    return Datum.of(result.toString());
  }
}
