package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Glob;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The {@code [MATCH pattern] [COUNT count]} options of HSCAN, SSCAN and ZSCAN, the NOVALUES option
 * of HSCAN, the NOSCORES option of ZSCAN, and helpers for their cursor and reply.
 *
 * @param pattern the pattern that elements must match; null to match all
 * @param count the approximate number of elements to examine
 * @param namesOnly whether the reply omits the score or value of each element
 */
public record ScanOptions(@Nullable Glob pattern, long count, boolean namesOnly) {
  private static final Reply.Error INVALID_CURSOR = new Reply.Error("ERR invalid cursor");
  private static final Reply.Error MISPLACED_NOVALUES =
      new Reply.Error("ERR NOVALUES option can only be used in HSCAN");
  private static final long DEFAULT_COUNT = 10;

  /** Parses the options from this index to the end of the arguments. */
  public static ScanOptions of(ReadContext context, Arguments arguments, int from) {
    Glob pattern = null;
    long count = DEFAULT_COUNT;
    boolean namesOnly = false;
    for (int i = from; i < arguments.count(); i++) {
      if (isNoValues(context, arguments, i) || isNoScores(context, arguments, i)) {
        namesOnly = true;
      } else if (i + 1 == arguments.count()) {
        throw arguments.syntaxError();
      } else if (arguments.is(i, "COUNT")) {
        count = arguments.integer(++i);
        if (count < 1) {
          throw arguments.syntaxError();
        }
      } else if (arguments.is(i, "MATCH")) {
        // a lone star matches everything here, including the empty string, unlike the glob
        Glob glob = new Glob(arguments.at(++i));
        pattern = glob.isEverything() ? null : glob;
      } else {
        throw arguments.syntaxError();
      }
    }
    return new ScanOptions(pattern, count, namesOnly);
  }

  private static boolean isNoScores(ReadContext context, Arguments arguments, int index) {
    return context.featureLevel() >= FeatureLevel.REDIS_8
        && arguments.is(index, "NOSCORES")
        && arguments.is(0, "ZSCAN");
  }

  /**
   * Whether the argument at this index is NOVALUES. Fails if it is and the command is not HSCAN.
   */
  public static boolean isNoValues(ReadContext context, Arguments arguments, int index) {
    if (context.featureLevel() < FeatureLevel.REDIS_8 || !arguments.is(index, "NOVALUES")) {
      return false;
    }
    if (!arguments.is(0, "HSCAN")) {
      throw new CommandException(MISPLACED_NOVALUES);
    }
    return true;
  }

  /**
   * Parses the cursor at this index like C's {@code strtoul}. It is an unsigned 64-bit number, so
   * values from 2⁶³ on are negative. Unlike Redis 8, it accepts empty and negative cursors, which
   * clients send.
   */
  public static long cursor(int featureLevel, Arguments arguments, int index) {
    String text = Ascii.text(arguments.at(index));
    if (featureLevel >= FeatureLevel.REDIS_8_SCANS) {
      int start = 0;
      while (start < text.length() - 1 && " \t\n\013\f\r".indexOf(text.charAt(start)) >= 0) {
        start++;
      }
      text = text.substring(start);
    }
    boolean signed = !text.isEmpty() && (text.charAt(0) == '-' || text.charAt(0) == '+');
    String digits = signed ? text.substring(1) : text;
    if (text.isEmpty()) {
      return 0;
    }
    if (digits.isEmpty() || !digits.chars().allMatch(c -> c >= '0' && c <= '9')) {
      throw new CommandException(INVALID_CURSOR);
    }
    try {
      long cursor = Long.parseUnsignedLong(digits);
      return text.charAt(0) == '-' ? -cursor : cursor;
    } catch (NumberFormatException overflow) {
      throw new CommandException(INVALID_CURSOR);
    }
  }

  /** Whether an element matches. Reserves the work of copying and matching it. */
  public boolean matches(byte[] element, Meter meter) {
    meter.work(Meter.ELEMENT_STEPS / 2 + element.length / Meter.BYTES_PER_STEP);
    return pattern == null || pattern.matches(element, meter::work);
  }

  /** Builds the reply: the next cursor, or 0 at the end, and the elements found. */
  public static Reply reply(long nextCursor, List<Reply> found) {
    return Reply.array(Reply.bulk(Long.toUnsignedString(nextCursor)), Reply.array(found));
  }
}
