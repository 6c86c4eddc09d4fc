package io.flotilla.search.match;

import io.flotilla.search.common.Budget;
import io.flotilla.search.common.Utf8;

/**
 * A pattern in which {@code *} is any text and {@code ?} is one character, unless they are escaped.
 * In a term that is not UTF-8, each byte is a character.
 *
 * @param symbols the bytes of the pattern, with a character above 255 for each wildcard
 * @param matchesBytes whether each byte is a character in all terms
 */
public record WildcardPattern(String prefix, String symbols, boolean matchesBytes)
    implements TermPattern {
  private static final char ANY = 256;
  private static final char ONE = 257;

  /** Parses a pattern. */
  public static WildcardPattern parse(String pattern, boolean matchesBytes) {
    StringBuilder symbols = new StringBuilder();
    for (int i = 0; i < pattern.length(); i++) {
      char c = pattern.charAt(i);
      if (c == '*' || c == '?') {
        symbols.append(c == '*' ? ANY : ONE);
      } else {
        symbols.append(c == '\\' && i + 1 < pattern.length() ? pattern.charAt(++i) : c);
      }
    }
    int literals = (int) symbols.chars().takeWhile(c -> c < ANY).count();
    return new WildcardPattern(symbols.substring(0, literals), symbols.toString(), matchesBytes);
  }

  /** Matches literal text, with anything before it, after it, or both. */
  public static WildcardPattern around(boolean anyStart, String text, boolean anyEnd) {
    String escaped = text.replace("\\", "\\\\").replace("*", "\\*").replace("?", "\\?");
    return parse((anyStart ? "*" : "") + escaped + (anyEnd ? "*" : ""), false);
  }

  /** Backtracks only to the last star, so the cost is at most the product of the lengths. */
  @Override
  public boolean matches(String term, Budget budget) {
    boolean isUtf8 = !matchesBytes && symbols.indexOf(ONE) >= 0 && Utf8.decode(term) != null;
    int symbol = 0;
    int afterStar = -1;
    int starEnd = 0;
    for (int at = 0; at < term.length(); ) {
      int next = symbol < symbols.length() ? symbols.charAt(symbol) : -1;
      if (next == ANY) {
        afterStar = ++symbol;
        starEnd = at;
      } else if (next == ONE || next == term.charAt(at)) {
        symbol++;
        at = next == ONE ? afterCharacter(term, at, isUtf8) : at + 1;
      } else if (afterStar < 0) {
        return false;
      } else {
        budget.work(1 + (at - starEnd) / 4);
        symbol = afterStar;
        starEnd = afterCharacter(term, starEnd, isUtf8);
        at = starEnd;
      }
    }
    while (symbol < symbols.length() && symbols.charAt(symbol) == ANY) {
      symbol++;
    }
    budget.work(symbols.length() / 8);
    return symbol == symbols.length();
  }

  private static int afterCharacter(String term, int start, boolean isUtf8) {
    int end = start + 1;
    while (isUtf8 && end < term.length() && (term.charAt(end) & 0xc0) == 0x80) {
      end++;
    }
    return end;
  }
}
