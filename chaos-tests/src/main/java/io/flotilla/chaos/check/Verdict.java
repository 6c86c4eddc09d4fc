package io.flotilla.chaos.check;

/**
 * Result of a linearizability check. {@link Unknown} is not a pass: a run that could not be checked
 * fails.
 */
public sealed interface Verdict {
  /** A linearization exists. */
  record Linearizable() implements Verdict {}

  /**
   * No linearization exists.
   *
   * @param explanation the longest linearizable prefix found, and the operation that could not
   *     follow it
   */
  record Illegal(String explanation) implements Verdict {}

  /** The search exhausted its budget. */
  record Unknown(String reason) implements Verdict {}

  /** Whether the verdict is {@link Linearizable}. */
  default boolean passes() {
    return this instanceof Linearizable;
  }
}
