package io.flotilla.statemachine.apply;

/**
 * Listener notified after each item of a batch, used to time the items. The listener reads its own
 * clock and returns nothing to the state machine.
 */
@FunctionalInterface
public interface BatchItemListener {
  /** No-op listener. */
  BatchItemListener UNTIMED = () -> {};

  /** Called on the state machine's thread after each item of the batch has produced its reply. */
  void itemCompleted();
}
