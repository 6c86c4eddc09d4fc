package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.Ascii;
import org.jspecify.annotations.Nullable;

/**
 * Recognizes a SORT whose BY or GET pattern reads keys that it does not name. Such a command needs
 * a caller who may read every key and, unless its scope restricts it to one slot, its whole
 * database on one shard, or a coordinator.
 */
public final class SortPatterns {
  private SortPatterns() {}

  /** Whether it is SORT or SORT_RO. */
  public static boolean isSort(Command command) {
    return command.fullName().equals("sort") || command.fullName().equals("sort_ro");
  }

  /** The first option that may read keys of other slots in this scope; null if there is none. */
  public static @Nullable String firstOption(Scope scope, Command command, byte[][] argv) {
    return scope.allowsAnyKeys() ? firstOption(command, argv) : null;
  }

  /** The first option that reads other keys, BY or GET; null if there is none. */
  public static @Nullable String firstOption(Command command, byte[][] argv) {
    if (!isSort(command)) {
      return null;
    }
    for (int i = 2; i + 1 < argv.length; i++) {
      boolean by = Ascii.equalsIgnoreCase(argv[i], "BY");
      if (by || Ascii.equalsIgnoreCase(argv[i], "GET")) {
        if (wildcardIndex(argv[++i]) >= 0) {
          return by ? "BY" : "GET";
        }
      } else if (Ascii.equalsIgnoreCase(argv[i], "STORE")) {
        i++;
      }
    }
    return null;
  }

  /** The position of the first {@code *}, which stands for the element; −1 if there is none. */
  public static int wildcardIndex(byte[] pattern) {
    for (int i = 0; i < pattern.length; i++) {
      if (pattern[i] == '*') {
        return i;
      }
    }
    return -1;
  }
}
