package io.flotilla.node.blocking;

import io.flotilla.node.session.ClientDescription;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionFeature;
import io.flotilla.statemachine.reply.Reply;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The state of a connection that WAIT or WAITAOF blocks until a condition holds. Confined to the
 * connection's event loop, except for {@link #describe}.
 */
public final class PollingClient implements SessionFeature {
  /** The first interval is about half of a replica's disk latency. The interval then backs off. */
  private static final long MIN_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  private static final long MAX_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private record Wait(BooleanSupplier isOver, Supplier<Reply> reply, ReplyCallback callback) {}

  private final Session session;
  private volatile @Nullable Wait current;

  private PollingClient(Session session) {
    this.session = session;
  }

  /** Blocks the client until the wait is over or another client unblocks it, and then replies. */
  public static void block(
      Session session, BooleanSupplier isOver, Supplier<Reply> reply, ReplyCallback callback) {
    PollingClient client = session.feature(PollingClient.class, PollingClient::new);
    Wait wait = new Wait(isOver, reply, callback);
    client.current = wait;
    session.context().clients().blocked(1);
    session.block(true);
    client.schedulePoll(wait, MIN_POLL_NANOS);
  }

  private void schedulePoll(Wait wait, long delayNanos) {
    session.connection().loop().schedule(() -> poll(wait, delayNanos), delayNanos);
  }

  private void poll(Wait wait, long delayNanos) {
    if (!wait.equals(current)) {
      return;
    }
    if (wait.isOver().getAsBoolean()) {
      unblock(false);
    } else {
      schedulePoll(wait, Math.min(2 * delayNanos, MAX_POLL_NANOS));
    }
  }

  /** Ends the wait; returns whether there was one. */
  boolean unblock(boolean error) {
    Wait wait = current;
    if (wait == null) {
      return false;
    }
    forgetWait();
    session.block(false);
    wait.callback().complete(error ? BlockedClient.UNBLOCKED : wait.reply().get());
    return true;
  }

  private void forgetWait() {
    if (current != null) {
      current = null;
      session.context().clients().blocked(-1);
    }
  }

  @Override
  public void closed() {
    forgetWait();
  }

  @Override
  public void describe(ClientDescription client) {
    if (current != null) {
      client.flag('b');
    }
  }
}
