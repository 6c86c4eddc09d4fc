package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.access.Denial;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.keyspace.KeyEvents;
import io.flotilla.statemachine.reply.Reply;

/**
 * Looks on while a machine runs commands: for those who tell subscribers and clients' caches.
 *
 * <p>Nothing of the state depends on it, so replicas may have different ones, or none. What it is
 * told belongs to the item or the waiter whose end comes next. On the shard's loop.
 */
public interface MachineObserver extends KeyEvents {
  /** Sees nothing. */
  MachineObserver NONE = (eventClass, event, key) -> {};

  /** A command begins that only reads: alone, in a transaction or in a script. */
  default void readBegins(Command command, byte[][] argv) {}

  /** That command has ended. */
  default void readEnded() {}

  /** A command that a script called has run. */
  default void scriptCalled(Command command, byte[][] argv, Reply reply) {}

  /** A script has called PUBLISH, or SPUBLISH. */
  default void published(byte[] channel, byte[] text, boolean inShard) {}

  /** A script has called what its caller may not. */
  default void denied(Denial denial) {}

  /** The item at this place of the batch has run. */
  default void itemEnded(int place, Reply reply) {}

  /** The command of a client that waits has run once more. */
  default void waiterEnded(Waiter.Name waiter, Reply reply) {}

  /**
   * Whether the read at this place of its batch may be answered in a later entry: no write of its
   * connection follows it in this one.
   */
  default boolean mayDeferRead(int place) {
    return false;
  }

  /** Whether the item at this place of its batch counts as a use of its keys. */
  default boolean usesKeys(int place) {
    return true;
  }
}
