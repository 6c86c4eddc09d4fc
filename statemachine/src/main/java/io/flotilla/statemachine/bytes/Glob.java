package io.flotilla.statemachine.bytes;

import java.util.function.LongConsumer;

/**
 * Patterns of KEYS, SCAN, PSUBSCRIBE and CONFIG GET: {@code *} any bytes, {@code ?} any byte,
 * {@code [a-c]} and {@code [^a-c]} classes, {@code \} takes away a byte's meaning.
 *
 * <p>The oddities are Redis's: a class may end with the pattern instead of {@code ]}; a range may
 * be written backwards; within a class a {@code -} counts only between two bytes, of which the
 * second may be {@code ]}; a lone {@code \} at the end stands for itself; the empty string matches
 * only the empty pattern. Bytes compare as signed numbers in ranges, as C's {@code char} does.
 *
 * <p>Only the last star is ever gone back to: where what follows a star has failed at every place,
 * an earlier star cannot help, since it would only begin further to the right. So the cost is at
 * most the product of the lengths, which a command pays for as it goes. Redis goes back to every
 * star, and since 7.0.15 and 7.2.6 gives up behind {@value #MAX_STARS} of them; here too, so that
 * the same keys are found.
 */
public final class Glob {
  private static final int NO_STAR = -1;

  /** What needs more stars than these to match does not; one at the very end does not count. */
  private static final int MAX_STARS = 1000;

  /** The bytes of the pattern that are compared in one step of about 10 ns. */
  private static final int COMPARISONS_PER_STEP = 4;

  /** The comparisons after which a long match reports its work. */
  private static final int REPORTED_COMPARISONS = 1 << 16;

  private final byte[] pattern;
  private final boolean ignoreCase;

  /** A pattern in which the case of letters counts. */
  public Glob(byte[] pattern) {
    this(pattern, false);
  }

  /** A pattern. */
  public Glob(byte[] pattern, boolean ignoreCase) {
    this.pattern = pattern;
    this.ignoreCase = ignoreCase;
  }

  /** Whether it matches everything, by being one star. */
  public boolean isEverything() {
    return pattern.length == 1 && pattern[0] == '*';
  }

  /**
   * Whether nothing in it has a special meaning: it matches the bytes equal to itself, and nothing
   * else.
   */
  public boolean isLiteral() {
    for (byte b : pattern) {
      if (b == '*' || b == '?' || b == '[' || b == '\\') {
        return false;
      }
    }
    return !ignoreCase;
  }

  /** Whether the pattern matches the whole of these bytes. */
  public boolean matches(byte[] bytes) {
    return matches(bytes, steps -> {});
  }

  /** The same, and reports its steps of work as it goes; {@code work} may end it by throwing. */
  public boolean matches(byte[] bytes, LongConsumer work) {
    if (bytes.length == 0) {
      return pattern.length == 0; // in Redis no star matches the empty string
    }
    int at = 0; // in the pattern
    int i = 0; // in the bytes
    int star = NO_STAR; // behind the last star
    int starred = 0; // where in the bytes what follows the star was tried last
    int stars = 0; // neighbours count as one
    long compared = 0;
    while (i < bytes.length) {
      if (at < pattern.length && pattern[at] == '*') {
        star = behindStars(at);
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
    int end = i == bytes.length ? behindStars(at) : at;
    work.accept((compared + end - at) / COMPARISONS_PER_STEP);
    return i == bytes.length && end == pattern.length;
  }

  private int behindStars(int from) {
    int at = from;
    while (at < pattern.length && pattern[at] == '*') {
      at++;
    }
    return at;
  }

  /** Where the pattern goes on after its next token; negated if the byte does not match it. */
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
        found |= pattern[at + 1] == b; // Redis heeds the case here, whatever was asked
        at += 2;
      } else if (at + 2 < pattern.length && pattern[at + 1] == '-') {
        found |= isBetween(pattern[at], pattern[at + 2], b);
        at += 3;
      } else {
        found |= equal(pattern[at], b);
        at++;
      }
    }
    int behind = Math.min(at + 1, pattern.length);
    return found == negated ? -behind : behind;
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
