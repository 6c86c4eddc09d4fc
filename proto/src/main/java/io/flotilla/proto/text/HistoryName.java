package io.flotilla.proto.text;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Names one history of a cluster in an archive.
 *
 * @param id {@link #FIRST}, for which an empty string also stands, or h and eight hexadecimal
 *     digits
 */
public record HistoryName(String clusterId, String id) {
  public static final String FIRST = "first";

  private static final Pattern LATER = Pattern.compile("(.+)-(h[0-9a-f]{8})");

  public HistoryName {
    id = id.isEmpty() ? FIRST : id;
  }

  /** Returns the ID of a later history for a random number. */
  public static String newId(int random) {
    return "h%08x".formatted(random);
  }

  public static HistoryName ofDirectory(String directory) {
    Matcher later = LATER.matcher(directory);
    return later.matches()
        ? new HistoryName(later.group(1), later.group(2))
        : new HistoryName(directory, FIRST);
  }

  public boolean isFirst() {
    return id.equals(FIRST);
  }

  /** The first component of its objects' keys. */
  public String directory() {
    return isFirst() ? clusterId : toString();
  }

  /** Whether the user's options select it. Either can be empty, or be its full name. */
  public boolean matches(String cluster, String history) {
    return toString().startsWith(cluster)
        && (history.isEmpty() || history.equals(id) || history.equals(toString()));
  }

  @Override
  public String toString() {
    return clusterId + "-" + id;
  }
}
