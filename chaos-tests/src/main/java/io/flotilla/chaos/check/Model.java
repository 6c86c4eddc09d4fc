package io.flotilla.chaos.check;

/**
 * The sequential specification of an object, against which a concurrent history is checked.
 *
 * <p>States are immutable and implement {@code equals} and {@code hashCode}. {@link #step} is
 * defined for every action in every state, so that an indeterminate operation, whose result is
 * unknown, can be tried at any point.
 *
 * @param <S> states
 * @param <A> actions
 * @param <R> results
 */
public interface Model<S, A, R> {
  /** Returns the initial state. */
  S initial();

  /** Applies an action to a state and returns the next state and the result. */
  Step<S, R> step(S state, A action);

  /** Whether an action may change the state. Indeterminate operations that cannot are skipped. */
  boolean changes(A action);

  /** The next state and the action's result. */
  record Step<S, R>(S state, R result) {}
}
