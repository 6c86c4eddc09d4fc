package io.flotilla.statemachine.fuzz;

import java.util.List;

/**
 * A divergence between our state machine and the oracle.
 *
 * @param stepIndex the index of the step
 * @param kind what differs
 * @param line the command whose replies differ; for a full comparison, the read that it issued
 * @param ours our reply, formatted
 * @param theirs the oracle's reply, formatted
 */
record Difference(int stepIndex, Kind kind, FuzzCommand line, String ours, String theirs) {
  /** The type of difference. */
  enum Kind {
    /** The replies. */
    REPLY,
    /** The keyspace notifications. */
    EVENTS,
    /** Our state machine threw an exception. */
    FAULT,
    /** The oracle crashed. */
    ORACLE
  }

  /** Differences with the same signature probably have the same cause. */
  String signature() {
    return kind + " " + line.name();
  }

  /** Both replies, truncated to a readable length. */
  List<String> format() {
    return List.of("ours:   " + truncate(ours), "theirs: " + truncate(theirs));
  }

  private static String truncate(String text) {
    return text.length() > 2000 ? text.substring(0, 2000) + "…" : text;
  }
}
