package io.flotilla.node.session;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.TreeSet;

/** Builder for one line of CLIENT LIST: fields in Redis's order, and flags. */
public final class ClientDescription {
  /** Redis's order of the flags. */
  private static final String FLAGS = "OSMPxbtRBdcuAUreT";

  private final Map<String, Object> fields = new LinkedHashMap<>();
  private final TreeSet<Integer> flags = new TreeSet<>();

  /** Appends a field, or sets the value of an existing one. */
  public ClientDescription set(String field, Object value) {
    fields.put(field, value);
    return this;
  }

  /** Adds a flag, one of Redis's letters. */
  public ClientDescription flag(char letter) {
    int position = FLAGS.indexOf(letter);
    if (position < 0) {
      throw new IllegalArgumentException("unknown client flag: " + letter);
    }
    flags.add(position);
    return this;
  }

  /** Whether {@link #flags} can have this letter. */
  public static boolean isFlag(int letter) {
    return letter == 'N' || FLAGS.indexOf(letter) >= 0;
  }

  /** The flags; {@code N} if there are none. */
  public String flags() {
    StringBuilder letters = new StringBuilder();
    flags.forEach(position -> letters.append(FLAGS.charAt(position)));
    return letters.isEmpty() ? "N" : letters.toString();
  }

  @Override
  public String toString() {
    StringBuilder line = new StringBuilder();
    fields.forEach((field, value) ->
        line.append(line.isEmpty() ? "" : " ")
            .append(field)
            .append('=')
            .append(field.equals("flags") ? flags() : value));
    return line.toString();
  }
}
