package io.flotilla.node.session;

import io.flotilla.node.session.NodeCommand.ReplyCallback;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Executes a command that has passed every check of the {@link CommandDispatcher}.
 *
 * <p>A command that the node executes is a {@link NodeCommand}, and one that a shard executes needs
 * no binding. A custom runner is for commands that do more, such as blocking their client. It is
 * bound to the command's name with {@link CommandRegistry.Bindings#run}. Called on the connection's
 * loop; must not block.
 */
public interface CommandRunner {
  /** The destination of a command. */
  enum Target {
    /** The shard of its keys, or any shard if it turns out to have none. */
    KEYS,
    /** The shard of the slot given as its second argument. */
    SLOT,
    /** The shards that the node leads; the command has no keys. */
    SHARDS,
    /** The node itself. */
    NODE
  }

  /** When a command may run relative to its connection's pending replies. */
  enum Ordering {
    /** Immediately: it depends on nothing else, or its shard preserves the order. */
    IMMEDIATE,
    /** After every earlier WATCH has completed. */
    AFTER_WATCHES,
    /** After all earlier replies are ready, because it observes, changes or emits. */
    IN_ORDER
  }

  /** Runs the request and ensures that it is completed exactly once, now or later. */
  void run(Session session, ClientRequest request);

  /**
   * Runs a queued request at its position in EXEC. Must not wait for long. Never called for shard
   * commands, which are part of EXEC's entry.
   *
   * @param callback receives the reply for EXEC's array, once
   */
  default void runInExec(Session session, ClientRequest queued, ReplyCallback callback) {
    throw new IllegalStateException(queued.entry().command().fullName() + " must run on a shard");
  }

  /**
   * The keys that {@link #runInExec} may read, which by then have all writes of the transaction;
   * null if it reads none. Equal results must select the same keys.
   */
  default @Nullable Predicate<byte[]> keysReadInExec(ClientRequest queued) {
    return null;
  }

  Target target();

  Ordering ordering();
}
