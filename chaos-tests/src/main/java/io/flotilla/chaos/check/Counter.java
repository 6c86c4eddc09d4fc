package io.flotilla.chaos.check;

/** Model of a counter that starts at 0. Each action returns the resulting value. */
public record Counter() implements Model<Long, Counter.Action, Long> {
  /** Adds to the counter; 0 is a read. */
  public record Action(String key, long add) {}

  @Override
  public Long initial() {
    return 0L;
  }

  @Override
  public Step<Long, Long> step(Long state, Action action) {
    long after = state + action.add;
    return new Step<>(after, after);
  }

  @Override
  public boolean changes(Action action) {
    return action.add != 0;
  }
}
