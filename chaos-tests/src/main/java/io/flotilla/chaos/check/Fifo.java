package io.flotilla.chaos.check;

import java.util.ArrayList;
import java.util.List;

/** Model of an initially empty FIFO queue of integers. */
public record Fifo() implements Model<List<Long>, Fifo.Action, Long> {
  /** Result of a pop from an empty queue; pushed values are never negative. */
  public static final long NOTHING = -1;

  /** An operation on a queue. */
  public sealed interface Action {
    String key();
  }

  /** Enqueues a value and returns the new length. */
  public record Push(String key, long value) implements Action {}

  /** Dequeues and returns the oldest value, or {@link #NOTHING}. */
  public record Pop(String key) implements Action {}

  @Override
  public List<Long> initial() {
    return List.of();
  }

  @Override
  public Step<List<Long>, Long> step(List<Long> state, Action action) {
    return switch (action) {
      case Push push -> {
        List<Long> after = new ArrayList<>(state);
        after.add(push.value);
        yield new Step<>(List.copyOf(after), (long) after.size());
      }
      case Pop pop ->
          state.isEmpty()
              ? new Step<>(state, NOTHING)
              : new Step<>(List.copyOf(state.subList(1, state.size())), state.getFirst());
    };
  }

  @Override
  public boolean changes(Action action) {
    return true;
  }
}
