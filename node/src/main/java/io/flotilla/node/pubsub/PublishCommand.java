package io.flotilla.node.pubsub;

import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.routing.Route;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.ClientType;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.EntryCommand;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * PUBLISH and SPUBLISH. The cluster clients of a shard channel are all connected to the shard's
 * leader, so other nodes are involved only for plain clients.
 */
final class PublishCommand implements CommandRunner, EntryCommand {
  private final Topic topic;
  private final PubSubBroker broker;
  private final PubSubPeers peers;
  private final PlainRelay relay;
  private final PlainPubSub plain;

  PublishCommand(
      Topic topic, PubSubBroker broker, PubSubPeers peers, PlainRelay relay, PlainPubSub plain) {
    this.topic = topic;
    this.broker = broker;
    this.peers = peers;
    this.relay = relay;
    this.plain = plain;
  }

  /** A subscriber publishes one message at a time, because each may follow its own reply. */
  @Override
  public void run(Session session, ClientRequest request) {
    long startNanos = session.context().nanoTime();
    plain.awaitDelivery(
        session, session.client().type() == ClientType.PUBSUB ? null : request.entry());
    publish(session, request, request);
    session.addBusyTime(session.context().nanoTime() - startNanos);
  }

  @Override
  public void runInExec(Session session, ClientRequest queued, ReplyCallback later) {
    plain.awaitDelivery(session, null);
    publish(session, queued, later);
  }

  /**
   * Appends the number of receivers, which the shard returns. It is counted in advance, because a
   * receiver may unsubscribe as soon as it has the message. A transaction that has kept the loop
   * busy for too long counts the rest in {@link #finish}, where it can yield.
   */
  @Override
  public byte[][] argv(Session session, byte[][] argv) {
    if (session.isYielding()) {
      return argv;
    }
    long startNanos = session.context().nanoTime();
    int receivers = receivers(session, argv[1]);
    if (broker.hasReservations()) {
      receivers += Subscriber.of(session, broker, plain).reservedReceivers(topic, argv[1]);
    }
    session.addBusyTime(session.context().nanoTime() - startNanos);
    return new byte[][] {argv[0], argv[1], argv[2], Ascii.bytes(Integer.toString(receivers))};
  }

  @Override
  public void finish(Session session, ClientRequest queued, Reply fromShard, ReplyCallback later) {
    if (fromShard instanceof Reply.Error
        && fromShard.equals(RedisErrors.wrongArity(queued.entry().command().fullName()))) {
      runInExec(session, queued, later); // The shard has not reached the cluster's level yet.
    } else {
      replyWhenBelowLimit(
          session,
          later,
          fromShard.equals(Reply.NIL)
              ? Reply.integer(receivers(session, queued.arguments()[1]))
              : fromShard);
    }
  }

  private int receivers(Session session, byte[] channel) {
    return broker.receivers(topic, channel) + plain.remoteReceivers(session, topic, channel);
  }

  private void publish(Session session, ClientRequest request, ReplyCallback later) {
    Reply rejection = topic == Topic.SHARD_CHANNEL ? rejection(session, request) : null;
    if (rejection != null) {
      later.complete(rejection);
      return;
    }
    byte[][] argv = request.arguments();
    // A long message is encoded for the other nodes, and then copied into parts.
    if (argv[2].length > MessageLog.PART_BYTES
        && !broker.pool.hasRoomForCopy(2 * HeapSize.ofArray(argv[2].length))) {
      later.complete(Meter.OUT_OF_MEMORY);
      return;
    }
    int receivers = plain.remoteReceivers(session, topic, argv[1]);
    if (topic == Topic.SHARD_CHANNEL) {
      relay.shardMessage(argv[1], argv[2]);
      receivers += broker.publishInShard(argv[1], argv[2], null);
    } else {
      peers.publish(argv[1], argv[2]);
      receivers += broker.publish(argv[1], argv[2]);
    }
    replyWhenBelowLimit(session, later, Reply.integer(receivers));
  }

  /**
   * Delays the reply, and thus the connection's next message, while this node's loops or other
   * nodes are behind.
   */
  private void replyWhenBelowLimit(Session session, ReplyCallback later, Reply reply) {
    Runnable send = () -> sendReply(session, later, reply);
    broker.whenBelowLimit(
        topic == Topic.SHARD_CHANNEL
            ? () -> relay.whenBelowLimit(send)
            : () -> peers.whenBelowLimit(send));
  }

  /** Sends the reply; may be called from any thread. */
  private static void sendReply(Session session, ReplyCallback later, Reply reply) {
    ConnectionLoop loop = session.connection().loop();
    if (loop.isOnLoop()) {
      later.complete(reply);
    } else {
      loop.execute(() -> later.complete(reply));
    }
  }

  /**
   * Returns the error if a shard channel request cannot run on this node. The dispatcher has
   * already routed it, but it lets READONLY clients stay on a replica, and EXEC may come much
   * later.
   */
  static @Nullable Reply rejection(Session session, ClientRequest request) {
    if (session.isPlain()) {
      return null;
    }
    return switch (session.context().router().table().route(request.slot(), false)) {
      case Route.Local local -> null;
      case Route.Moved moved ->
          Reply.error("MOVED " + moved.slot() + " " + moved.to().host() + ":" + moved.to().port());
      default -> Reply.error("CLUSTERDOWN The cluster is down");
    };
  }

  @Override
  public Target target() {
    return topic == Topic.SHARD_CHANNEL ? Target.KEYS : Target.NODE;
  }

  @Override
  public Ordering ordering() {
    return Ordering.IN_ORDER;
  }
}
