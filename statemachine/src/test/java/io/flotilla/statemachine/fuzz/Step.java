package io.flotilla.statemachine.fuzz;

import java.util.List;

/**
 * One step of a test case: commands sent to both sides, and the way their replies are compared.
 *
 * @param kind how the commands are run
 * @param lines the commands; at least one, except for kinds that take none
 */
record Step(Kind kind, List<FuzzCommand> lines) {
  /** How a step is run and compared. */
  enum Kind {
    /** One command, whose replies must be the same. */
    COMMAND,
    /** Commands between MULTI and EXEC. */
    TRANSACTION,
    /**
     * A command with a random reply. The type and number of elements must match, each element must
     * exist, and members popped on only one side are removed on the other.
     */
    RANDOM_REPLY,
    /** A full cursor scan, which must return the same elements in any order. */
    FULL_SCAN,
    /** DUMP and RESTORE: both sides restore the oracle's payload. */
    RESTORE_ORACLE_DUMP,
    /** DUMP and RESTORE: both sides restore our payload. */
    RESTORE_OWN_DUMP,
    /** A command that sets a short TTL, followed by a wait until it elapses. */
    SHORT_TTL,
    /** Our state machine restarts from its own snapshot. */
    RESTART,
    /** A full comparison of all keys and values. */
    COMPARE_KEYSPACES
  }

  static final Step RESTART = new Step(Kind.RESTART, List.of());
  static final Step COMPARE_KEYSPACES = new Step(Kind.COMPARE_KEYSPACES, List.of());

  static Step command(FuzzCommand line) {
    return new Step(Kind.COMMAND, List.of(line));
  }

  /** Returns a copy with other commands. */
  Step with(List<FuzzCommand> others) {
    return new Step(kind, others);
  }

  /** Whether the step may be sent before the previous reply has arrived. */
  boolean isPipelined() {
    return kind == Kind.COMMAND || kind == Kind.TRANSACTION;
  }

  /** The size that minimization reduces: the number of arguments plus their bytes. */
  long weight() {
    long weight = 1;
    for (FuzzCommand line : lines) {
      for (byte[] argument : line.argv()) {
        weight += 1 + argument.length;
      }
    }
    return weight;
  }

  @Override
  public String toString() {
    return lines.isEmpty() ? kind.toString() : kind + " " + lines;
  }
}
