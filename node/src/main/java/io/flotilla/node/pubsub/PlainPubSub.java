package io.flotilla.node.pubsub;

import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.session.BoundCommand;
import io.flotilla.node.session.Session;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.hooks.Subscriptions;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Gives plain clients the subscriber counts and the message order of one server. A command that
 * publishes, subscribes or unsubscribes gets its reply only after the other nodes have acknowledged
 * its effect.
 *
 * <p>Thread-safe. Methods that take a session must be called on its loop.
 */
public final class PlainPubSub {
  private final PubSubBroker broker;
  private final MessageSender sender;
  private final BooleanSupplier enabled;
  private final RemoteSubscriptions remote;
  private final Subscriptions all;
  private volatile @Nullable SubscriptionAnnouncer announcer;

  /**
   * Creates an instance that covers only this node until it is connected.
   *
   * @param enabled whether any node has a plain port, and all nodes can exchange subscriber counts
   */
  public PlainPubSub(PubSubBroker broker, MessageSender sender, BooleanSupplier enabled) {
    this.broker = broker;
    this.sender = sender;
    this.enabled = enabled;
    this.remote = new RemoteSubscriptions(broker.maxBytes(), broker.pool);
    this.all = new AllSubscriptions(broker, remote.totals());
  }

  /** Starts receiving the other nodes' subscriber counts. */
  public void serve(PeerMesh mesh) {
    mesh.handle(FrameKind.SUBSCRIPTIONS, remote::onFrame);
  }

  /** Starts sending this node's subscriber counts over a mesh that has no peers yet. */
  public void connect(ConnectionLoop loop, PeerMesh links) {
    SubscriptionAnnouncer created = new SubscriptionAnnouncer(broker, loop, links, enabled);
    created.connect();
    announcer = created;
  }

  private boolean covers(Session session) {
    return session.isPlain() && enabled.getAsBoolean();
  }

  /** The subscriptions of all nodes; null while they are not exchanged. */
  @Nullable Subscriptions subscriptions() {
    return enabled.getAsBoolean() ? all : null;
  }

  /** The receivers on other nodes that this client's message counts. */
  int remoteReceivers(Session session, Topic topic, byte[] channel) {
    return covers(session) ? remote.totals().receivers(topic, channel) : 0;
  }

  /**
   * Delays a plain client's reply until its message has been delivered on all nodes.
   *
   * @param command the command whose next requests may run meanwhile, if any
   */
  void awaitDelivery(Session session, @Nullable BoundCommand command) {
    if (covers(session)) {
      round(session).addMessage(broker.isBacklogged() || sender.isBacklogged() ? null : command);
    }
  }

  /** Like {@link #awaitDelivery}, until all nodes count the client's subscriptions. */
  void awaitAnnouncement(Session session, @Nullable BoundCommand command) {
    if (covers(session)) {
      round(session).addSubscriptionChange(command);
    }
  }

  private AckRound round(Session session) {
    return session.feature(AckRound.class, each -> new AckRound(each, this));
  }

  void whenDelivered(Runnable task) {
    if (enabled.getAsBoolean()) {
      sender.whenAcknowledged(() -> broker.whenDelivered(task));
    } else {
      task.run();
    }
  }

  void whenAnnounced(Runnable task) {
    SubscriptionAnnouncer current = announcer;
    if (current == null) {
      task.run();
    } else {
      current.whenAcknowledged(task);
    }
  }
}
