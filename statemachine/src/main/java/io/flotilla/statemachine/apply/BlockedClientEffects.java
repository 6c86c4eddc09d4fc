package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Queue of the effects of applied entries on blocked clients, in order of occurrence.
 *
 * <p>Effects are not replicated state: whether and how a replica handles them never affects its
 * state. They are buffered while an entry is applied and delivered when the node calls {@link
 * #release}, after the entry's replies, so that the node already knows which clients blocked in
 * that entry. All other events go to a {@link StateMachineObserver}.
 *
 * <p>Confined to the shard loop.
 */
public final class BlockedClientEffects {
  /** An effect on one blocked client. */
  public sealed interface Effect {

    /** A blocked client was served with this reply. */
    record Served(Waiter.Name waiter, Reply reply) implements Effect {}

    /**
     * A client was unblocked on request.
     *
     * @param reply the reply to send if it timed out
     */
    record Withdrawn(Waiter.Name waiter, Reply reply) implements Effect {}

    /** A client was unblocked because a new term started. Its command had no effect. */
    record Dropped(Waiter.Name waiter) implements Effect {}

    /** A client was unblocked because the slot of its keys moved. Its command had no effect. */
    record Redirected(Waiter waiter, int slot) implements Effect {}

    /**
     * A client was unblocked because its key became ready after the entry's budget was exhausted,
     * or while one of its keys was locked. Its command had no effect and must be proposed again.
     */
    record Deferred(Waiter waiter) implements Effect {}
  }

  private final List<Effect> pending = new ArrayList<>();
  private @Nullable Consumer<Effect> listener;

  BlockedClientEffects() {}

  /** Sets the listener. Effects are discarded until one is set. */
  public void setListener(Consumer<Effect> newListener) {
    listener = newListener;
  }

  void add(Effect effect) {
    if (listener != null) {
      pending.add(effect);
    }
  }

  /**
   * Delivers the buffered effects. Call after the replies of all entries applied so far have been
   * dispatched.
   */
  public void release() {
    if (listener != null && !pending.isEmpty()) {
      pending.forEach(listener);
      pending.clear();
    }
  }
}
