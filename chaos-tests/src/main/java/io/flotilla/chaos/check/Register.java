package io.flotilla.chaos.check;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.Operation;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Model of an integer register with compare-and-set.
 *
 * <p>A read returns the value, a write returns the value written, and a compare-and-set returns 1
 * if it succeeded and 0 otherwise.
 *
 * @param start the initial value
 */
public record Register(long start) implements Model<Long, Register.Action, Long> {
  /** An operation on a register. */
  public sealed interface Action {
    String key();
  }

  /** Returns the value. */
  public record Read(String key) implements Action {}

  /** Sets the value. */
  public record Write(String key, long value) implements Action {}

  /** Sets the value if the current value equals the expected one. */
  public record CompareAndSet(String key, long expected, long value) implements Action {}

  /**
   * Removes indeterminate writes whose value was never read from a history of reads and writes. The
   * result is linearizable if and only if the input is.
   *
   * <p>Such a write may not have happened. If it is linearized anyway, no read falls between it and
   * the next write, so it can be removed. A partitioned leader produces many of these writes, and
   * each one doubles the search.
   *
   * @throws IllegalArgumentException if the history has a compare-and-set, because even an
   *     unsuccessful one observes the value
   */
  public static List<Operation<Action, Long>> withoutUnobservedWrites(
      List<Operation<Action, Long>> readsAndWrites) {
    Set<Long> read = new HashSet<>();
    for (Operation<Action, Long> each : readsAndWrites) {
      switch (each.action()) {
        case Read r -> {
          if (each.completion() instanceof Completion.Ok<Long> ok) {
            read.add(ok.result());
          }
        }
        case Write w -> {}
        case CompareAndSet cas ->
            throw new IllegalArgumentException("neither a read nor a write: " + each);
      }
    }
    return readsAndWrites.stream()
        .filter(each ->
            !(each.completion() instanceof Completion.Info<Long>)
                || !(each.action() instanceof Write write)
                || read.contains(write.value))
        .toList();
  }

  @Override
  public Long initial() {
    return start;
  }

  @Override
  public Step<Long, Long> step(Long state, Action action) {
    return switch (action) {
      case Read read -> new Step<>(state, state);
      case Write write -> new Step<>(write.value, write.value);
      case CompareAndSet cas ->
          state == cas.expected ? new Step<>(cas.value, 1L) : new Step<>(state, 0L);
    };
  }

  @Override
  public boolean changes(Action action) {
    return !(action instanceof Read);
  }
}
