package io.flotilla.chaos.check;

import java.util.List;

/**
 * A list-append transaction: a sequence of appends and whole-list reads, executed atomically.
 *
 * @param isFinal whether it is a final read, invoked after all faults were healed, which must
 *     observe every acknowledged append
 */
public record Transaction(List<Step> steps, boolean isFinal) {
  /** One step of a transaction. */
  public sealed interface Step {
    String key();
  }

  /** Appends a value that is never appended again to this key. */
  public record Append(String key, long value) implements Step {}

  /** Reads a whole list. */
  public record Read(String key) implements Step {}

  /** The result of a transaction: one list for each read, in order. */
  public record Result(List<List<Long>> reads) {}

  /** Returns a regular transaction. */
  public static Transaction of(Step... steps) {
    return new Transaction(List.of(steps), false);
  }

  /** Returns a final read, for use after all faults are healed. */
  public static Transaction finalRead(String key) {
    return new Transaction(List.of(new Read(key)), true);
  }
}
