package io.flotilla.node.archive.store;

import java.util.regex.Pattern;

/** Rejects keys that would leave the archive or name a hidden file. */
final class ObjectKeys {
  private static final String NAME = "[^./\\p{Cntrl}][^/\\p{Cntrl}]*";
  private static final Pattern PREFIX = Pattern.compile("(?:" + NAME + "/)*");
  private static final Pattern KEY = Pattern.compile(PREFIX.pattern() + NAME);

  private ObjectKeys() {}

  static boolean isKey(String text) {
    return KEY.matcher(text).matches();
  }

  static String checkKey(String key) {
    return check(key, KEY);
  }

  static String checkPrefix(String prefix) {
    return check(prefix, PREFIX);
  }

  private static String check(String text, Pattern form) {
    if (!form.matcher(text).matches()) {
      throw new IllegalArgumentException("invalid key in the archive: " + text);
    }
    return text;
  }
}
