package io.flotilla.statemachine.bytes;

import java.util.function.LongConsumer;

/**
 * Glob patterns for KEYS, SCAN, PSUBSCRIBE and CONFIG GET: {@code *} matches any bytes, {@code ?}
 * any byte, {@code [a-c]} and {@code [^a-c]} are classes, and {@code \} escapes a byte.
 *
 * <p>Redis's quirks are preserved: a class may be terminated by the end of the pattern instead of
 * {@code ]}; a range may be reversed; within a class {@code -} forms a range only between two
 * bytes, of which the second may be {@code ]}; a trailing {@code \} is literal; the empty string
 * matches only the empty pattern. Ranges compare bytes as signed, like C's {@code char}.
 *
 * <p>The matcher backtracks only to the last star: if the part after a star fails at every offset,
 * an earlier star cannot help, since it would only start further right. The cost is therefore at
 * most the product of the lengths, and is charged to the command incrementally. Redis backtracks to
 * every star, and since 7.0.15 and 7.2.6 gives up after {@value #MAX_STARS} of them; this class has
 * the same limit, so that the same keys match.
 */
public final class Glob {
  private static final int NO_STAR = -1;

  /** A match that needs more stars than this fails. A trailing star does not count. */
  private static final int MAX_STARS = 1000;

  /** Pattern bytes compared per step of about 10 ns. */
  private static final int COMPARISONS_PER_STEP = 4;

  /** A long match reports its work after this many comparisons. */
  private static final int REPORTED_COMPARISONS = 1 << 16;

  private final byte[] pattern;
  private final boolean ignoreCase;

  /** Creates a case-sensitive pattern. */
  public Glob(byte[] pattern) {
    this(pattern, false);
  }

  /** Creates a pattern. */
  public Glob(byte[] pattern, boolean ignoreCase) {
    this.pattern = pattern;
    this.ignoreCase = ignoreCase;
  }

  /** Whether the pattern is a single star, which matches everything. */
  public boolean isEverything() {
    return pattern.length == 1 && pattern[0] == '*';
  }

  /** Whether its last token is a star, rather than an escaped one or part of a class. */
  public boolean endsWithStar() {
    int at = 0;
    while (at < pattern.length - 1) {
      at = Math.abs(step(at, (byte) 0));
    }
    return at < pattern.length && pattern[at] == '*';
  }

  /** Whether the pattern matches the whole of these bytes. */
  public boolean matches(byte[] bytes) {
    return matches(bytes, steps -> {});
  }

  /**
   * Matches and reports the steps of work incrementally; {@code work} may abort the match by
   * throwing.
   */
  public boolean matches(byte[] bytes, LongConsumer work) {
    if (bytes.length == 0) {
      return pattern.length == 0; // in Redis no star matches the empty string
    }
    int at = 0; // position in the pattern
    int i = 0; // position in the input
    int star = NO_STAR; // pattern position after the last star
    int starred = 0; // input position of the last attempt after that star
    int stars = 0; // consecutive stars count as one
    long compared = 0;
    while (i < bytes.length) {
      if (at < pattern.length && pattern[at] == '*') {
        star = skipStars(at);
        compared += star - at;
        at = star;
        starred = i;
        if (at == pattern.length) {
          i = bytes.length;
        } else if (++stars > MAX_STARS) {
          break;
        }
        continue;
      }
      int next = at < pattern.length ? step(at, bytes[i]) : -(at + 1);
      compared += Math.abs(next) - at;
      if (next > 0) {
        at = next;
        i++;
      } else if (star != NO_STAR) {
        at = star;
        i = ++starred;
      } else {
        break;
      }
      if (compared >= REPORTED_COMPARISONS) {
        work.accept(compared / COMPARISONS_PER_STEP);
        compared = 0;
      }
    }
    int end = i == bytes.length ? skipStars(at) : at;
    work.accept((compared + end - at) / COMPARISONS_PER_STEP);
    return i == bytes.length && end == pattern.length;
  }

  private int skipStars(int from) {
    int at = from;
    while (at < pattern.length && pattern[at] == '*') {
      at++;
    }
    return at;
  }

  /** Returns the pattern position after the next token, negated if the byte does not match it. */
  private int step(int at, byte b) {
    return switch (pattern[at]) {
      case '?' -> at + 1;
      case '[' -> classStep(at + 1, b);
      case '\\' -> literalStep(at + 1 < pattern.length ? at + 1 : at, b);
      default -> literalStep(at, b);
    };
  }

  private int literalStep(int at, byte b) {
    return equal(pattern[at], b) ? at + 1 : -(at + 1);
  }

  private int classStep(int from, byte b) {
    int at = from;
    boolean negated = at < pattern.length && pattern[at] == '^';
    if (negated) {
      at++;
    }
    boolean found = false;
    while (at < pattern.length && pattern[at] != ']') {
      if (pattern[at] == '\\' && at + 1 < pattern.length) {
        found |= pattern[at + 1] == b; // Redis is always case-sensitive here
        at += 2;
      } else if (at + 2 < pattern.length && pattern[at + 1] == '-') {
        found |= isBetween(pattern[at], pattern[at + 2], b);
        at += 3;
      } else {
        found |= equal(pattern[at], b);
        at++;
      }
    }
    int end = Math.min(at + 1, pattern.length);
    return found == negated ? -end : end;
  }

  private boolean isBetween(byte one, byte other, byte b) {
    int low = Math.min(one, other);
    int high = Math.max(one, other);
    if (!ignoreCase) {
      return b >= low && b <= high;
    }
    int folded = folded(b);
    return folded >= folded((byte) low) && folded <= folded((byte) high);
  }

  private boolean equal(byte one, byte other) {
    return one == other || (ignoreCase && folded(one) == folded(other));
  }

  private static int folded(byte b) {
    return b >= 'A' && b <= 'Z' ? b + 32 : b;
  }
}
