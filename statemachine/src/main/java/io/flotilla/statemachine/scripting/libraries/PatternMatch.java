package io.flotilla.statemachine.scripting.libraries;

import io.flotilla.statemachine.scripting.interpreter.Call;
import io.flotilla.statemachine.scripting.values.LuaString;
import java.util.Arrays;

/**
 * Lua's patterns: {@code %a+}, {@code (.-)}, {@code %b()}, {@code %f[%w]}.
 *
 * <p>Matching goes through pattern and subject at the same time, and tries again where a repetition
 * may take more or less. A pattern such as {@code .-.-.-.-b} does so for ever, to human eyes; so
 * each try costs a step. Java's stack is used for repetitions, captures and their kin only, and
 * {@value #DEEPEST} of them are the end.
 */
final class PatternMatch {
  private static final int MOST_CAPTURES = 32;
  private static final int DEEPEST = 200;
  private static final int TRIES_A_STEP = 2;

  /** The length of a capture that has not ended yet. */
  private static final int OPEN = -1;

  /** The length of {@code ()}, which captures a place. */
  private static final int PLACE = -2;

  private final Call call;

  private final byte[] subject;
  private final byte[] pattern;
  private final int[] starts = new int[MOST_CAPTURES];
  private final int[] lengths = new int[MOST_CAPTURES];
  private int captures;
  private int depth;
  private int tries;

  PatternMatch(Call call, LuaString subject, LuaString pattern) {
    this.call = call;
    this.subject = subject.bytes();
    this.pattern = pattern.bytes();
  }

  /** Matches at one place only; answers where the match ends, or -1. */
  int at(int start, int patternStart) {
    captures = 0;
    depth = 0;
    return match(start, patternStart);
  }

  private void pay() {
    if (++tries == TRIES_A_STEP) {
      tries = 0;
      call.steps(1);
    }
  }

  private int match(int from, int patternFrom) {
    if (++depth > DEEPEST) {
      throw call.error("pattern too complex");
    }
    int end = matchOn(from, patternFrom);
    depth--;
    return end;
  }

  private int matchOn(int from, int patternFrom) {
    int s = from;
    int p = patternFrom;
    while (p < pattern.length) {
      pay();
      switch (pattern[p]) {
        case '(' -> {
          boolean place = p + 1 < pattern.length && pattern[p + 1] == ')';
          return open(s, p + (place ? 2 : 1), place ? PLACE : OPEN);
        }
        case ')' -> {
          return close(s, p + 1);
        }
        case '$' -> {
          if (p + 1 == pattern.length) {
            return s == subject.length ? s : -1;
          }
        }
        case '%' -> {
          int next = p + 1 < pattern.length ? pattern[p + 1] : 0;
          if (next == 'b') {
            s = balance(s, p + 2);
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
            int before = s == 0 ? 0 : subject[s - 1] & 0xff;
            int here = s < subject.length ? subject[s] & 0xff : 0;
            if (inSet(before, p, end - 1) || !inSet(here, p, end - 1)) {
              return -1;
            }
            p = end;
            continue;
          }
          if (next >= '0' && next <= '9') {
            s = again(s, next);
            if (s < 0) {
              return -1;
            }
            p += 2;
            continue;
          }
        }
        default -> {
          // a character or a class, as below
        }
      }
      int end = classEnd(p);
      int suffix = end < pattern.length ? pattern[end] : 0;
      boolean fits = s < subject.length && single(subject[s] & 0xff, p, end);
      switch (suffix) {
        case '?' -> {
          if (fits) {
            int rest = match(s + 1, end + 1);
            if (rest >= 0) {
              return rest;
            }
          }
          p = end + 1;
        }
        case '*' -> {
          return most(s, p, end);
        }
        case '+' -> {
          return fits ? most(s + 1, p, end) : -1;
        }
        case '-' -> {
          return least(s, p, end);
        }
        default -> {
          if (!fits) {
            return -1;
          }
          s++;
          p = end;
        }
      }
    }
    return s;
  }

  /** As many as can be, then fewer and fewer. */
  private int most(int s, int p, int end) {
    int count = 0;
    while (s + count < subject.length && single(subject[s + count] & 0xff, p, end)) {
      count++;
      pay();
    }
    for (; count >= 0; count--) {
      int rest = match(s + count, end + 1);
      if (rest >= 0) {
        return rest;
      }
    }
    return -1;
  }

  /** As few as can be, then more and more. */
  private int least(int from, int p, int end) {
    int s = from;
    while (true) {
      int rest = match(s, end + 1);
      if (rest >= 0) {
        return rest;
      }
      if (s >= subject.length || !single(subject[s] & 0xff, p, end)) {
        return -1;
      }
      s++;
    }
  }

  // ---- captures

  private int open(int s, int p, int length) {
    if (captures >= MOST_CAPTURES) {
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

  private int close(int s, int p) {
    int capture = captures - 1;
    while (capture >= 0 && lengths[capture] != OPEN) {
      capture--;
    }
    if (capture < 0) {
      throw call.error("invalid pattern capture");
    }
    lengths[capture] = s - starts[capture];
    int end = match(s, p);
    if (end < 0) {
      lengths[capture] = OPEN;
    }
    return end;
  }

  /** What a capture has matched, once more. */
  private int again(int s, int digit) {
    int capture = digit - '1';
    if (capture < 0 || capture >= captures || lengths[capture] == OPEN) {
      throw call.error("invalid capture index");
    }
    int length = lengths[capture];
    if (length == PLACE) {
      return -1;
    }
    call.stepsForBytes(length);
    int start = starts[capture];
    boolean same =
        subject.length - s >= length
            && Arrays.equals(subject, start, start + length, subject, s, s + length);
    return same ? s + length : -1;
  }

  private int balance(int from, int p) {
    if (p + 1 >= pattern.length) {
      throw call.error("unbalanced pattern");
    }
    if (from >= subject.length || subject[from] != pattern[p]) {
      return -1;
    }
    int open = 1;
    for (int s = from + 1; s < subject.length; s++) {
      pay();
      if (subject[s] == pattern[p + 1]) {
        if (--open == 0) {
          return s + 1;
        }
      } else if (subject[s] == pattern[p]) {
        open++;
      }
    }
    return -1;
  }

  /** The number of values that a match gives: its captures, or all of it. */
  int values() {
    return Math.max(1, captures);
  }

  /** What is searched. */
  byte[] subject() {
    return subject;
  }

  boolean hasCaptures() {
    return captures > 0;
  }

  /** A capture, or the whole match where there are none. */
  Object value(int capture, int start, int end) {
    if (capture >= captures) {
      if (capture == 0) {
        return copy(start, end - start);
      }
      throw call.error("invalid capture index");
    }
    int length = lengths[capture];
    if (length == OPEN) {
      throw call.error("unfinished capture");
    }
    return length == PLACE ? (Object) (starts[capture] + 1.0) : copy(starts[capture], length);
  }

  private LuaString copy(int start, int length) {
    return StringLibrary.part(call, subject, start, length);
  }

  // ---- classes

  /** Where the class that begins here ends. */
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
    call.budget().scanOverhead(p - from);
    if (p >= pattern.length) {
      throw call.error("malformed pattern (missing ']')");
    }
    return p + 1;
  }

  private boolean single(int c, int p, int end) {
    return switch (pattern[p]) {
      case '.' -> true;
      case '%' -> inClass(c, pattern[p + 1] & 0xff);
      case '[' -> inSet(c, p, end - 1);
      default -> (pattern[p] & 0xff) == c;
    };
  }

  /** Whether a set has a character: from its bracket to the closing one. */
  private boolean inSet(int c, int from, int last) {
    int p = from + 1;
    boolean wanted = pattern[p] != '^';
    if (!wanted) {
      p++;
    }
    call.steps((last - p) / 16);
    while (p < last) {
      if (pattern[p] == '%') {
        if (inClass(c, pattern[p + 1] & 0xff)) {
          return wanted;
        }
        p += 2;
      } else if (p + 2 < last && pattern[p + 1] == '-') {
        if ((pattern[p] & 0xff) <= c && c <= (pattern[p + 2] & 0xff)) {
          return wanted;
        }
        p += 3;
      } else if ((pattern[p++] & 0xff) == c) {
        return wanted;
      }
    }
    return !wanted;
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
    boolean opposite = isClass && name >= 'A' && name <= 'Z';
    return isClass ? has != opposite : name == c;
  }

  /** Where a text without magic characters occurs first, or -1. */
  static int indexOf(Call call, byte[] subject, byte[] text, int from) {
    int last = subject.length - text.length;
    if (text.length == 0) {
      return from <= subject.length ? from : -1;
    }
    for (int at = from; at <= last; at++) {
      if (subject[at] == text[0]) {
        call.steps(1 + text.length / 64);
        if (Arrays.equals(subject, at, at + text.length, text, 0, text.length)) {
          return at;
        }
      }
    }
    return -1;
  }

  /** Whether a pattern is plain text. */
  static boolean isPlain(byte[] pattern) {
    for (byte b : pattern) {
      if ("^$*+?.([%-".indexOf(b & 0xff) >= 0) {
        return false;
      }
    }
    return true;
  }
}
