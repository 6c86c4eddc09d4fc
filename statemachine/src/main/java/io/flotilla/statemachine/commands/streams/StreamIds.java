package io.flotilla.statemachine.commands.streams;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Parses stream IDs in client syntax: {@code 5-1}, {@code 5}, {@code 5-*} and range bounds. */
final class StreamIds {
  private static final Reply.Error INVALID =
      new Reply.Error("ERR Invalid stream ID specified as stream command argument");
  private static final Reply.Error INVALID_START =
      new Reply.Error("ERR invalid start ID for the interval");
  private static final Reply.Error INVALID_END =
      new Reply.Error("ERR invalid end ID for the interval");

  /** The characters that C treats as whitespace. */
  private static final String SPACES = " \t\n\u000b\f\r";

  /** Redis rejects longer IDs without parsing them. */
  private static final int MAX_LENGTH = 127;

  private StreamIds() {}

  /** An ID, and whether its sequence number is to be generated ({@code 5-*}). */
  record Pattern(StreamId id, boolean autoSeq) {}

  /** Parses the ID at the given argument index. The sequence number defaults to 0. */
  static StreamId at(Arguments arguments, int index) {
    return checked(strict(arguments.text(index), 0, false)).id();
  }

  /** Parses the IDs from the given argument index to the end. */
  static List<StreamId> from(Arguments arguments, int index) {
    return from(arguments, index, arguments.count() - index);
  }

  /** Parses this many IDs from the given argument index on. */
  static List<StreamId> from(Arguments arguments, int index, int count) {
    List<StreamId> ids = new ArrayList<>();
    for (int i = index; i < index + count; i++) {
      ids.add(at(arguments, i));
    }
    return ids;
  }

  /** Parses the ID at the given argument index, or returns null if it is invalid. */
  static @Nullable StreamId maybeAt(Arguments arguments, int index) {
    Pattern pattern = strict(arguments.text(index), 0, false);
    return pattern == null ? null : pattern.id();
  }

  /** Like {@link #at}, but accepts {@code -} and {@code +} for the minimum and maximum IDs. */
  static StreamId idOrMinMaxAt(Arguments arguments, int index) {
    return checked(idOrMinMax(arguments.text(index), 0));
  }

  /** Parses XADD's ID, whose sequence number may be {@code *}. */
  static Pattern patternAt(Arguments arguments, int index) {
    return checked(strict(arguments.text(index), 0, true));
  }

  /** Parses a range start: an ID, {@code -}, or an exclusive ID prefixed with {@code (}. */
  static StreamId startAt(Arguments arguments, int index) {
    String text = arguments.text(index);
    if (!isExclusive(text)) {
      return checked(idOrMinMax(text, 0));
    }
    StreamId next = checked(strict(text.substring(1), 0, false)).id().next();
    if (next == null) {
      throw new CommandException(INVALID_START);
    }
    return next;
  }

  /** Parses a range end. An ID without a sequence number includes its whole millisecond. */
  static StreamId endAt(Arguments arguments, int index) {
    String text = arguments.text(index);
    if (!isExclusive(text)) {
      return checked(idOrMinMax(text, -1));
    }
    StreamId previous = checked(strict(text.substring(1), -1, false)).id().previous();
    if (previous == null) {
      throw new CommandException(INVALID_END);
    }
    return previous;
  }

  /** An id as a reply. */
  static Reply reply(StreamId id) {
    return Reply.bulk(id.toString());
  }

  private static boolean isExclusive(String text) {
    return text.length() > 1 && text.charAt(0) == '(';
  }

  private static StreamId checked(@Nullable StreamId id) {
    if (id == null) {
      throw new CommandException(INVALID);
    }
    return id;
  }

  private static Pattern checked(@Nullable Pattern pattern) {
    if (pattern == null) {
      throw new CommandException(INVALID);
    }
    return pattern;
  }

  private static @Nullable StreamId idOrMinMax(String text, long missingSeq) {
    if (text.equals("-")) {
      return StreamId.MIN;
    }
    if (text.equals("+")) {
      return StreamId.MAX;
    }
    Pattern pattern = strict(text, missingSeq, false);
    return pattern == null ? null : pattern.id();
  }

  private static @Nullable Pattern strict(String text, long missingSeq, boolean allowAutoSeq) {
    if (text.length() > MAX_LENGTH) {
      return null;
    }
    int dash = text.indexOf('-');
    if (dash < 0) {
      return isUnsigned(text) ? new Pattern(new StreamId(unsigned(text), missingSeq), false) : null;
    }
    String ms = text.substring(0, dash);
    String seq = text.substring(dash + 1);
    if (!isUnsigned(ms)) {
      return null;
    }
    if (allowAutoSeq && seq.equals("*")) {
      return new Pattern(new StreamId(unsigned(ms), 0), true);
    }
    return isUnsigned(seq) ? new Pattern(new StreamId(unsigned(ms), unsigned(seq)), false) : null;
  }

  /**
   * Returns whether the text is an unsigned 64-bit number. Leading spaces, zeros and a plus sign
   * are accepted, because Redis falls back to C's {@code strtoull} for anything but a strict
   * integer.
   */
  private static boolean isUnsigned(String text) {
    String digits = digits(text);
    int leadingZeros = 0;
    for (int i = 0; i < digits.length(); i++) {
      char digit = digits.charAt(i);
      if (digit < '0' || digit > '9') {
        return false;
      }
      if (digit == '0' && leadingZeros == i) {
        leadingZeros++;
      }
    }
    return !digits.isEmpty() && fits(digits.substring(leadingZeros));
  }

  private static boolean fits(String digits) {
    String max = "18446744073709551615";
    return digits.length() < max.length()
        || (digits.length() == max.length() && digits.compareTo(max) <= 0);
  }

  private static String digits(String text) {
    int from = 0;
    while (from < text.length() && SPACES.indexOf(text.charAt(from)) >= 0) {
      from++;
    }
    return text.substring(from < text.length() && text.charAt(from) == '+' ? from + 1 : from);
  }

  private static long unsigned(String text) {
    byte[] bytes = Ascii.bytes(text);
    return Integers.isStrict(bytes)
        ? Integers.parseStrict(bytes)
        : Long.parseUnsignedLong(digits(text));
  }
}
