package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.keyspace.KeyspaceEventListener;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.reply.Reply;
import java.util.Collection;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Observes the commands that a state machine runs, for Pub/Sub, keyspace notifications and
 * client-side caching.
 *
 * <p>Replicated state does not depend on the observer, so replicas may have different ones, or
 * none. Each event belongs to the item or blocked client whose end is reported next. Called on the
 * shard loop.
 */
public interface StateMachineObserver extends KeyspaceEventListener {
  /** No-op observer. */
  StateMachineObserver NONE = (database, eventClass, event, key) -> {};

  /** Called before a read-only command runs: alone, in a transaction or in a script. */
  default void readStarted(Command command, byte[][] argv) {}

  /** Called after that command has run. */
  default void readEnded() {}

  /** Called before a script that is not a function runs. */
  default void scriptStarted(String sha1, byte[] source) {}

  /** Called for {@code redis.log}, with a level from 0 (debug) to 3 (warning). */
  default void scriptLogged(int level, Supplier<byte[]> message) {}

  /** Called when a read has used one of the {@link LocalScripts}. */
  default void localScriptUsed() {}

  /** Called after a command invoked by a script has run in this database. */
  default void scriptCalled(Command command, int database, byte[][] argv, Reply reply) {}

  /** Called when a known command invoked by a script is rejected before it runs. */
  default void scriptCallRejected(Command command, Reply.Error error) {}

  /** Called when a script or a transaction calls PUBLISH or SPUBLISH. */
  default void published(byte[] channel, byte[] text, boolean inShard) {}

  /**
   * The subscribers of a name that a client of this port sees. Only for scripts outside the log.
   */
  default int subscribers(boolean plain, SubscriberCounts.Kind kind, String name) {
    return 0;
  }

  /** The number of those that a message on this channel reaches, also through patterns. */
  default int receivers(boolean plain, byte[] channel) {
    return 0;
  }

  /** The names that have such subscribers. Only for scripts outside the log. */
  default Collection<String> subscribedNames(boolean plain, SubscriberCounts.Kind kind) {
    return List.of();
  }

  /** Called when the caller's ACL permissions deny a script's command. */
  default void denied(Denial denial) {}

  /** Called before the item at this position in the batch runs. */
  default void itemStarted(int position) {}

  /** Called before a transaction's command that {@linkplain Command#mayBeSlow may be slow}. */
  default void timedCommandStarted() {}

  /** Called after that command, with its position in the transaction. */
  default void timedCommandEnded(int position) {}

  /** Called when the current item or read has been undone. Its events so far did not happen. */
  default void undone() {}

  /** Called after the item at this position in the batch has run. */
  default void itemEnded(int position, Reply reply) {}

  /** Called after a blocked client's command has been re-executed. */
  default void waiterEnded(Waiter.Name waiter, Reply reply) {}

  /**
   * Whether the read at this position in its batch may be deferred to a later entry, because no
   * write from its connection follows it in this one.
   */
  default boolean mayDeferRead(int position) {
    return false;
  }

  /** Whether a write may cause a keyspace notification or an invalidation. Not replicated. */
  default boolean publishesWrites() {
    return false;
  }

  /** Whether the item at this position in its batch counts as an access to its keys. */
  default boolean usesKeys(int position) {
    return true;
  }

  /** This node's reply to a script's call; null if it has none. Never used to apply an entry. */
  default @Nullable Reply nodeReply(Command command, boolean plain, byte[][] argv) {
    return null;
  }

  /** Called when a script has received such a reply, from this node or from its entry. */
  default void nodeCommandCalled(Command command, boolean plain) {}

  /**
   * Called when a transaction has changed the settings for its remaining commands, or has ended.
   */
  default void settingsChanged() {}
}
