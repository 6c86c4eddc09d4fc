package io.flotilla.node.config;

import java.util.UUID;

/**
 * Identifies a Raft log entry by group, term and index, as in {@code 0b31…/7/123456}. Raft
 * guarantees that at most one entry has these three values.
 */
public record LogEntryId(UUID group, long term, long index) {
  static LogEntryId parse(String text) {
    String[] parts = text.strip().split("/", -1);
    try {
      if (parts.length == 3) {
        LogEntryId entry =
            new LogEntryId(
                UUID.fromString(parts[0]), Long.parseLong(parts[1]), Long.parseLong(parts[2]));
        if (entry.term >= 0 && entry.index >= 0) {
          return entry;
        }
      }
    } catch (IllegalArgumentException e) {
      // Reported below.
    }
    throw new IllegalArgumentException(
        "\"" + text + "\" is not group/term/index; copy the entry ID from the node's log");
  }

  @Override
  public String toString() {
    return group + "/" + term + "/" + index;
  }
}
