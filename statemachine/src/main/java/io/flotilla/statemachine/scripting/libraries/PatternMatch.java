package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.values.LuaString;
import java.util.Arrays;

/**
 * Matcher for Lua patterns: {@code %a+}, {@code (.-)}, {@code %b()}, {@code %f[%w]}.
 *
 * <p>Matching backtracks at repetitions. A pattern such as {@code .-.-.-.-b} can take practically
 * forever, so each attempt is charged to the budget. Only repetitions, captures and similar items
 * recurse on the Java stack, at most {@value #MAX_DEPTH} deep.
 */
final class PatternMatch {
  private static final int MAX_CAPTURES = 32;
  private static final int MAX_DEPTH = 200;
  private static final int ATTEMPTS_PER_STEP = 2;

  /** Length marker of an unfinished capture. */
  private static final int UNFINISHED_CAPTURE = -1;

  /** Length marker of a position capture, {@code ()}. */
  private static final int POSITION_CAPTURE = -2;

  private final Call call;

  private final byte[] subject;
  private final byte[] pattern;
  private final int[] starts = new int[MAX_CAPTURES];
  private final int[] lengths = new int[MAX_CAPTURES];
  private int captures;
  private int depth;
  private int attempts;

  PatternMatch(Call call, LuaString subject, LuaString pattern) {
    this.call = call;
    this.subject = subject.bytes();
    this.pattern = pattern.bytes();
  }

  /** Matches at exactly this offset and returns the end of the match, or -1. */
  int matchAt(int start, int patternStart) {
    captures = 0;
    depth = 0;
    return match(start, patternStart);
  }

  private void chargeAttempt() {
    if (++attempts == ATTEMPTS_PER_STEP) {
      attempts = 0;
      call.chargeSteps(1);
    }
  }

  private int match(int from, int patternFrom) {
    if (++depth > MAX_DEPTH) {
      throw call.error("pattern too complex");
    }
    int end = matchItems(from, patternFrom);
    depth--;
    return end;
  }

  private int matchItems(int from, int patternFrom) {
    int s = from;
    int p = patternFrom;
    while (p < pattern.length) {
      chargeAttempt();
      switch (pattern[p]) {
        case '(' -> {
          boolean isPositionCapture = p + 1 < pattern.length && pattern[p + 1] == ')';
          return startCapture(
              s,
              p + (isPositionCapture ? 2 : 1),
              isPositionCapture ? POSITION_CAPTURE : UNFINISHED_CAPTURE);
        }
        case ')' -> {
          return endCapture(s, p + 1);
        }
        case '$' -> {
          if (p + 1 == pattern.length) {
            return s == subject.length ? s : -1;
          }
        }
        case '%' -> {
          int next = p + 1 < pattern.length ? pattern[p + 1] : 0;
          if (next == 'b') {
            s = matchBalanced(s, p + 2);
            if (s < 0) {
              return -1;
            }
            p += 4;
            continue;
          }
          if (next == 'f') {
            p += 2;
            if (p >= pattern.length || pattern[p] != '[') {
              throw call.error("missing '[' after '%f' in pattern");
            }
            int end = classEnd(p);
            int previous = s == 0 ? 0 : subject[s - 1] & 0xff;
            int current = s < subject.length ? subject[s] & 0xff : 0;
            if (inSet(previous, p, end - 1) || !inSet(current, p, end - 1)) {
              return -1;
            }
            p = end;
            continue;
          }
          if (next >= '0' && next <= '9') {
            s = matchBackReference(s, next);
            if (s < 0) {
              return -1;
            }
            p += 2;
            continue;
          }
        }
        default -> {
          // a single character or class, handled below
        }
      }
      int end = classEnd(p);
      int suffix = end < pattern.length ? pattern[end] : 0;
      boolean matches = s < subject.length && singleMatch(subject[s] & 0xff, p, end);
      switch (suffix) {
        case '?' -> {
          if (matches) {
            int rest = match(s + 1, end + 1);
            if (rest >= 0) {
              return rest;
            }
          }
          p = end + 1;
        }
        case '*' -> {
          return maxExpand(s, p, end);
        }
        case '+' -> {
          return matches ? maxExpand(s + 1, p, end) : -1;
        }
        case '-' -> {
          return minExpand(s, p, end);
        }
        default -> {
          if (!matches) {
            return -1;
          }
          s++;
          p = end;
        }
      }
    }
    return s;
  }

  /** Greedy repetition: tries the longest match first. */
  private int maxExpand(int s, int p, int end) {
    int count = 0;
    while (s + count < subject.length && singleMatch(subject[s + count] & 0xff, p, end)) {
      count++;
      chargeAttempt();
    }
    for (; count >= 0; count--) {
      int rest = match(s + count, end + 1);
      if (rest >= 0) {
        return rest;
      }
    }
    return -1;
  }

  /** Lazy repetition: tries the shortest match first. */
  private int minExpand(int from, int p, int end) {
    int s = from;
    while (true) {
      int rest = match(s, end + 1);
      if (rest >= 0) {
        return rest;
      }
      if (s >= subject.length || !singleMatch(subject[s] & 0xff, p, end)) {
        return -1;
      }
      s++;
    }
  }

  // ---- captures

  private int startCapture(int s, int p, int length) {
    if (captures >= MAX_CAPTURES) {
      throw call.error("too many captures");
    }
    starts[captures] = s;
    lengths[captures++] = length;
    int end = match(s, p);
    if (end < 0) {
      captures--;
    }
    return end;
  }

  private int endCapture(int s, int p) {
    int capture = captures - 1;
    while (capture >= 0 && lengths[capture] != UNFINISHED_CAPTURE) {
      capture--;
    }
    if (capture < 0) {
      throw call.error("invalid pattern capture");
    }
    lengths[capture] = s - starts[capture];
    int end = match(s, p);
    if (end < 0) {
      lengths[capture] = UNFINISHED_CAPTURE;
    }
    return end;
  }

  /** Matches a back reference to a capture. */
  private int matchBackReference(int s, int digit) {
    int capture = digit - '1';
    if (capture < 0 || capture >= captures || lengths[capture] == UNFINISHED_CAPTURE) {
      throw call.error("invalid capture index");
    }
    int length = lengths[capture];
    if (length == POSITION_CAPTURE) {
      return -1;
    }
    call.chargeStepsForBytes(length);
    int start = starts[capture];
    boolean same =
        subject.length - s >= length
            && Arrays.equals(subject, start, start + length, subject, s, s + length);
    return same ? s + length : -1;
  }

  private int matchBalanced(int from, int p) {
    if (p + 1 >= pattern.length) {
      throw call.error("unbalanced pattern");
    }
    if (from >= subject.length || subject[from] != pattern[p]) {
      return -1;
    }
    int nesting = 1;
    for (int s = from + 1; s < subject.length; s++) {
      chargeAttempt();
      if (subject[s] == pattern[p + 1]) {
        if (--nesting == 0) {
          return s + 1;
        }
      } else if (subject[s] == pattern[p]) {
        nesting++;
      }
    }
    return -1;
  }

  /** The number of values that a match produces: its captures, or the whole match. */
  int valueCount() {
    return Math.max(1, captures);
  }

  /** The subject string. */
  byte[] subject() {
    return subject;
  }

  boolean hasCaptures() {
    return captures > 0;
  }

  /** Returns a capture, or the whole match if the pattern has none. */
  Object value(int capture, int start, int end) {
    if (capture >= captures) {
      if (capture == 0) {
        return copy(start, end - start);
      }
      throw call.error("invalid capture index");
    }
    int length = lengths[capture];
    if (length == UNFINISHED_CAPTURE) {
      throw call.error("unfinished capture");
    }
    return length == POSITION_CAPTURE
        ? (Object) (starts[capture] + 1.0)
        : copy(starts[capture], length);
  }

  private LuaString copy(int start, int length) {
    return StringLibrary.substring(call, subject, start, length);
  }

  // ---- character classes

  /** Returns the end of the character class that starts here. */
  private int classEnd(int from) {
    int p = from + 1;
    if (pattern[from] == '%') {
      if (p >= pattern.length) {
        throw call.error("malformed pattern (ends with '%')");
      }
      return p + 1;
    }
    if (pattern[from] != '[') {
      return p;
    }
    if (p < pattern.length && pattern[p] == '^') {
      p++;
    }
    do {
      p += p < pattern.length && pattern[p] == '%' ? 2 : 1;
    } while (p < pattern.length && pattern[p] != ']');
    call.budget().chargeScan(p - from);
    if (p >= pattern.length) {
      throw call.error("malformed pattern (missing ']')");
    }
    return p + 1;
  }

  private boolean singleMatch(int c, int p, int end) {
    return switch (pattern[p]) {
      case '.' -> true;
      case '%' -> inClass(c, pattern[p + 1] & 0xff);
      case '[' -> inSet(c, p, end - 1);
      default -> (pattern[p] & 0xff) == c;
    };
  }

  /**
   * Whether the set between {@code from} and its closing bracket at {@code last} contains the
   * character.
   */
  private boolean inSet(int c, int from, int last) {
    int p = from + 1;
    boolean onMatch = pattern[p] != '^';
    if (!onMatch) {
      p++;
    }
    call.chargeSteps((last - p) / 16);
    while (p < last) {
      if (pattern[p] == '%') {
        if (inClass(c, pattern[p + 1] & 0xff)) {
          return onMatch;
        }
        p += 2;
      } else if (p + 2 < last && pattern[p + 1] == '-') {
        if ((pattern[p] & 0xff) <= c && c <= (pattern[p + 2] & 0xff)) {
          return onMatch;
        }
        p += 3;
      } else if ((pattern[p++] & 0xff) == c) {
        return onMatch;
      }
    }
    return !onMatch;
  }

  private static boolean inClass(int c, int name) {
    boolean digit = c >= '0' && c <= '9';
    boolean lower = c >= 'a' && c <= 'z';
    boolean upper = c >= 'A' && c <= 'Z';
    boolean has =
        switch (name | 0x20) {
          case 'a' -> lower || upper;
          case 'c' -> c < 32 || c == 127;
          case 'd' -> digit;
          case 'l' -> lower;
          case 'p' -> c > 32 && c < 127 && !digit && !lower && !upper;
          case 's' -> c == ' ' || (c >= 9 && c <= 13);
          case 'u' -> upper;
          case 'w' -> digit || lower || upper;
          case 'x' -> digit || ((c | 0x20) >= 'a' && (c | 0x20) <= 'f');
          case 'z' -> c == 0;
          default -> false;
        };
    boolean isClass = (name | 0x20) >= 'a' && "acdlpsuwxz".indexOf(name | 0x20) >= 0;
    boolean complement = isClass && name >= 'A' && name <= 'Z';
    return isClass ? has != complement : name == c;
  }

  /** Returns the first occurrence of a plain string, or -1. */
  static int indexOf(Call call, byte[] subject, byte[] text, int from) {
    int last = subject.length - text.length;
    if (text.length == 0) {
      return from <= subject.length ? from : -1;
    }
    for (int offset = from; offset <= last; offset++) {
      if (subject[offset] == text[0]) {
        call.chargeSteps(1 + text.length / 64);
        if (Arrays.equals(subject, offset, offset + text.length, text, 0, text.length)) {
          return offset;
        }
      }
    }
    return -1;
  }

  /** Whether a pattern has no magic characters. */
  static boolean isPlain(byte[] pattern) {
    for (byte b : pattern) {
      if ("^$*+?.([%-".indexOf(b & 0xff) >= 0) {
        return false;
      }
    }
    return true;
  }
}
