package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.regex.Pattern;

/** The temporary keys in which imports assemble large values. Backups and indexes omit them. */
public final class ImportKeys {
  public static final String PREFIX = "flotilla:import:";

  private static final Pattern NAME = Pattern.compile(PREFIX + "[0-9a-f]{1,16}:\\{[0-9]{1,6}\\}");

  private ImportKeys() {}

  /** Whether this is such a key. For almost any other key, it allocates nothing. */
  public static boolean isTemporary(byte[] key) {
    for (int i = 0; i < PREFIX.length(); i++) {
      if (i == key.length || key[i] != PREFIX.charAt(i)) {
        return false;
      }
    }
    return NAME.matcher(Ascii.text(key)).matches();
  }
}
