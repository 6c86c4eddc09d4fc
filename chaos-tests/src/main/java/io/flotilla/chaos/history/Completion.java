package io.flotilla.chaos.history;

/**
 * The completion of an operation as its client sees it: Jepsen's ok, fail or info.
 *
 * <p>Never guess {@link Fail}. A wrong {@link Fail} causes a false alarm, while a wrong {@link
 * Info} only weakens the check. So a timeout, a connection reset, an end of stream, and any error
 * that may have occurred after the log accepted the operation are all {@link Info}.
 */
public sealed interface Completion<R> {
  /** The operation took effect and returned this result. */
  record Ok<R>(R result) implements Completion<R> {}

  /** The operation did not take effect and never will. */
  record Fail<R>(String reason) implements Completion<R> {}

  /** Indeterminate: the operation may have taken effect, may do so at any later time, or never. */
  record Info<R>(String reason) implements Completion<R> {}
}
