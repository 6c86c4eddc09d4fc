package io.flotilla.node.session;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.commands.keys.ScanCursor;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The text form of a CLUSTERSCAN cursor, {@code 0-{tag}-prefix}. The hash tag belongs to the
 * cursor's slot, so clients route the cursor like a key. In Valkey the first field identifies a
 * node's hash table; here a {@link ScanCursor} is valid on every node, and the field is ignored.
 */
final class ClusterScanCursor {
  private static final Pattern FORMAT = Pattern.compile("\\w{1,32}-\\{\\w{1,32}\\}-([0-9]{1,12})");

  /** For each slot, a number that hashes to it when written in base 36. */
  private static final int[] TAGS = tags();

  private ClusterScanCursor() {}

  private static int[] tags() {
    int[] tags = new int[HashSlot.COUNT];
    int missing = tags.length;
    for (int number = 1; missing > 0; number++) {
      int slot = HashSlot.of(Ascii.bytes(Integer.toString(number, Character.MAX_RADIX)));
      if (tags[slot] == 0) {
        tags[slot] = number;
        missing--;
      }
    }
    return tags;
  }

  /** Parses a cursor other than {@code 0}; throws a {@link CommandException} if it is invalid. */
  static ScanCursor parse(byte[] text) {
    Matcher cursor = FORMAT.matcher(Ascii.text(text));
    long prefix = cursor.matches() ? Long.parseLong(cursor.group(1)) : -1;
    if (prefix >>> ScanCursor.PREFIX_BITS != 0) {
      throw new CommandException("ERR Invalid cursor");
    }
    return new ScanCursor(HashSlot.of(text), prefix);
  }

  /** Formats a cursor; the end is {@code 0}. */
  static String format(ScanCursor cursor) {
    if (cursor.equals(ScanCursor.END)) {
      return "0";
    }
    String tag = Integer.toString(TAGS[cursor.slot()], Character.MAX_RADIX);
    return "0-{" + tag + "}-" + cursor.prefix();
  }
}
