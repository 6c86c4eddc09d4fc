package io.flotilla.statemachine.ids;

/**
 * A node's permanent ID: 40 lowercase hexadecimal digits, as in Redis Cluster. IDs are never
 * reused: a node that lost its data rejoins with a new one.
 */
public record NodeId(String hex) implements Comparable<NodeId> {
  private static final int DIGITS = 40;

  public NodeId {
    if (!isValid(hex)) {
      throw new IllegalArgumentException(
          "a node id must be 40 lowercase hexadecimal digits, not \"" + hex + "\"");
    }
  }

  /** Avoids a regular expression, because followers parse an ID for each log entry. */
  static boolean isValid(String hex) {
    for (int i = 0; i < hex.length(); i++) {
      char digit = hex.charAt(i);
      if ((digit < '0' || digit > '9') && (digit < 'a' || digit > 'f')) {
        return false;
      }
    }
    return hex.length() == DIGITS;
  }

  @Override
  public int compareTo(NodeId other) {
    return hex.compareTo(other.hex);
  }

  /** The first eight digits, for display and logs. */
  public String brief() {
    return hex.substring(0, 8);
  }

  @Override
  public String toString() {
    return hex;
  }
}
