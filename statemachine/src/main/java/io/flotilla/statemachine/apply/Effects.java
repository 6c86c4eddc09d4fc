package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What applied entries bring to clients that wait, in the order in which it happened.
 *
 * <p>Effects are no state: what a replica does with them, or that nobody there wants them, changes
 * nothing of what it agrees on with the others. They gather while an entry is applied, and go out
 * when the node says so ({@link #release}): behind the entry's replies, so that the node knows by
 * then who has begun to wait in it. What concerns others is told to a {@link MachineObserver}.
 *
 * <p>One thread: the shard's loop.
 */
public final class Effects {
  /** One of them. */
  public sealed interface Effect {

    /** A client that waited has its reply. */
    record Served(Waiter.Name waiter, Reply reply) implements Effect {}

    /**
     * A client does not wait any more, as was asked for.
     *
     * @param reply what it is told if its time is over
     */
    record Withdrawn(Waiter.Name waiter, Reply reply) implements Effect {}

    /** A client does not wait any more, since another term has begun: nothing was done for it. */
    record Dropped(Waiter.Name waiter) implements Effect {}

    /**
     * A client does not wait any more, since the slot of its keys has moved: nothing was done for
     * it.
     */
    record SentAway(Waiter waiter, int slot) implements Effect {}

    /**
     * A client does not wait any more, since its key became ready when the entry's budget was used
     * up: nothing was done for it, and its command is to be proposed again.
     */
    record Deferred(Waiter waiter) implements Effect {}
  }

  private final List<Effect> gathered = new ArrayList<>();
  private @Nullable Consumer<Effect> listener;

  Effects() {}

  /** From now on effects gather, for this one; until then nobody wants them, and none are made. */
  public void tell(Consumer<Effect> newListener) {
    listener = newListener;
  }

  void add(Effect effect) {
    if (listener != null) {
      gathered.add(effect);
    }
  }

  /** Lets out what has gathered: the replies of the entries applied so far have been handed on. */
  public void release() {
    if (listener != null && !gathered.isEmpty()) {
      gathered.forEach(listener);
      gathered.clear();
    }
  }
}
