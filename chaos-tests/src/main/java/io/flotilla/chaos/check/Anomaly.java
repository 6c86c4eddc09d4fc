package io.flotilla.chaos.check;

/** A consistency violation found in a history. */
public record Anomaly(Kind kind, String explanation) {
  /** Transactional anomalies, named as in Adya's thesis and Elle. */
  public enum Kind {
    /** Internal inconsistency: a read contradicts its own transaction's reads or writes. */
    INTERNAL(true),
    /** Aborted read: a read observed a value from a failed transaction. */
    G1A(true),
    /** Intermediate read: a read ended with a value that was not its writer's final append. */
    G1B(true),
    /** Garbage read: a read observed a value that was never appended. */
    GARBAGE(true),
    /** A list contains the same value twice. */
    DUPLICATE(true),
    /** Two reads of a list where neither is a prefix of the other. */
    INCOMPATIBLE_ORDER(true),
    /** An acknowledged value is missing from the final read. */
    LOST_APPEND(true),
    /** A cycle of write-write dependencies. */
    G0(true),
    /** A cycle of write-write and write-read dependencies. */
    G1C(true),
    /** A cycle with exactly one read-write anti-dependency. */
    G_SINGLE(true),
    /** A cycle with several read-write anti-dependencies. */
    G2(true),
    /** {@link #G0} with real-time edges. */
    G0_REALTIME(false),
    /** {@link #G1C} with real-time edges. */
    G1C_REALTIME(false),
    /** {@link #G_SINGLE} with real-time edges: a stale read. */
    G_SINGLE_REALTIME(false),
    /** {@link #G2} with real-time edges. */
    G2_REALTIME(false);

    private final boolean violatesSerializability;

    Kind(boolean violatesSerializability) {
      this.violatesSerializability = violatesSerializability;
    }

    /** Whether the anomaly violates serializability even without real-time order. */
    public boolean violatesSerializability() {
      return violatesSerializability;
    }
  }

  @Override
  public String toString() {
    return kind + ": " + explanation;
  }
}
