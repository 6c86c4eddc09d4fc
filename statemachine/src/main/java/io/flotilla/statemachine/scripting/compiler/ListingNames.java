package io.flotilla.statemachine.scripting.compiler;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.Arrays;
import java.util.List;

/** Recognizes the commands that list keys in a script's source. Entries depend on the results. */
public final class ListingNames {
  private static final List<String> NAMES =
      List.of("KEYS", "SCAN", "DBSIZE", "RANDOMKEY", "COUNTKEYSINSLOT", "GETKEYSINSLOT");

  private ListingNames() {}

  /** Whether this is the name of such a command or subcommand. */
  public static boolean isName(byte[] text) {
    return NAMES.stream().anyMatch(name -> Ascii.equalsIgnoreCase(text, name));
  }

  /** Whether a source has such a name between quotes. */
  public static boolean occurIn(byte[] source) {
    for (int i = 0; i < source.length; i++) {
      if (source[i] == '\'' || source[i] == '"') {
        int end = i + 1;
        while (end < source.length
            && Ascii.upper(source[end]) >= 'A'
            && Ascii.upper(source[end]) <= 'Z') {
          end++;
        }
        if (end < source.length
            && source[end] == source[i]
            && isName(Arrays.copyOfRange(source, i + 1, end))) {
          return true;
        }
      }
    }
    return false;
  }
}
