package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;

/** A pattern in which {@code *} is any bytes and {@code ?} is one byte, unless they are escaped. */
public record WildcardPattern(String prefix, Glob glob) implements TermPattern {
  /** Parses a pattern. */
  public static WildcardPattern parse(String pattern) {
    StringBuilder glob = new StringBuilder();
    StringBuilder prefix = new StringBuilder();
    boolean isPrefix = true;
    for (int i = 0; i < pattern.length(); i++) {
      char c = pattern.charAt(i);
      if (c == '*' || c == '?') {
        isPrefix = false;
        glob.append(c);
      } else {
        char literal = c == '\\' && i + 1 < pattern.length() ? pattern.charAt(++i) : c;
        glob.append('\\').append(literal);
        if (isPrefix) {
          prefix.append(literal);
        }
      }
    }
    return new WildcardPattern(prefix.toString(), new Glob(Ascii.bytes(glob.toString())));
  }

  /** Matches literal text, with anything before it, after it, or both. */
  public static WildcardPattern around(boolean anyStart, String text, boolean anyEnd) {
    String escaped = text.replace("\\", "\\\\").replace("*", "\\*").replace("?", "\\?");
    return parse((anyStart ? "*" : "") + escaped + (anyEnd ? "*" : ""));
  }

  @Override
  public boolean matches(String term, Budget budget) {
    return glob.matches(Ascii.bytes(term), budget::work);
  }
}
