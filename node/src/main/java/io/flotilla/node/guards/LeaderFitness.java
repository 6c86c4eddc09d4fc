package io.flotilla.node.guards;

import java.util.Arrays;

/**
 * How fit a node is to lead, best first. A leader never transfers leadership to a node that is less
 * fit, and gives it up as soon as a fitter one can take over.
 */
public enum LeaderFitness {
  FIT(0, "is fit to lead"),
  RECOVERING(10, "has failed recently"),
  LOW_ON_MEMORY(1, "is low on memory"),
  DELAYED(11, "pauses or is short of CPU"),
  BROKEN_LINK(9, "has a broken link to another node"),
  SLOW_DISK(6, "has a slow disk"),
  UNRESOLVED(12, "is waiting for DNS caches to learn its address"),
  WRONG_CLOCK(13, "has a clock that differs from the others"),
  OUTDATED_USERS(14, "cannot confirm its ACL users with the other nodes"),
  LOW_ON_DISK(2, "is low on disk space"),
  OUT_OF_DISK(3, "is almost out of disk space"),
  DRAINED(4, "is drained"),
  STOPPING(5, "is shutting down"),
  CUT_OFF(7, "is cut off from its peers on one port"),
  STALLED_DISK(8, "has a stalled disk");

  private final int number;
  private final String description;

  LeaderFitness(int number, String description) {
    this.number = number;
    this.description = description;
  }

  /** The wire value; never changes. */
  public int number() {
    return number;
  }

  /** Decodes a wire value. A reason that only a newer version knows counts as drained. */
  public static LeaderFitness ofNumber(int number) {
    return Arrays.stream(values()).filter(each -> each.number == number).findAny().orElse(DRAINED);
  }

  /** A predicate for a sentence whose subject is the node. */
  public String description() {
    return description;
  }

  /** Whether a disk or the network needs repair, so that the cluster counts as degraded. */
  public boolean isFault() {
    return this == BROKEN_LINK || this == SLOW_DISK || this == CUT_OFF || this == STALLED_DISK;
  }

  /** The position among the states in which a node serves as a leader; negative for the others. */
  public int rank() {
    return isBetterThan(STOPPING) ? compareTo(FIT) : -1;
  }

  /** Returns the worse of the two. */
  public LeaderFitness worst(LeaderFitness other) {
    return isBetterThan(other) ? other : this;
  }

  public boolean isBetterThan(LeaderFitness other) {
    return compareTo(other) < 0;
  }
}
