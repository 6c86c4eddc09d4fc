package io.flotilla.node.pubsub;

import io.flotilla.node.routing.Route;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * SPUBLISH. The cluster clients of a shard channel are all connected to the shard's leader, so
 * other nodes are involved only for plain clients.
 */
final class ShardPublishCommand implements CommandRunner {
  private final PubSubBroker broker;
  private final PlainRelay relay;

  ShardPublishCommand(PubSubBroker broker, PlainRelay relay) {
    this.relay = relay;
    this.broker = broker;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    publish(session, request, request);
  }

  @Override
  public void runInExec(Session session, ClientRequest queued, ReplyCallback later) {
    publish(session, queued, later);
  }

  private void publish(Session session, ClientRequest request, ReplyCallback later) {
    Reply rejection = rejection(session, request);
    if (rejection != null) {
      later.complete(rejection);
      return;
    }
    byte[][] argv = request.arguments();
    relay.shardMessage(argv[1], argv[2]);
    Reply recipients = Reply.integer(broker.publishInShard(argv[1], argv[2]));
    broker.whenBelowLimit(() -> relay.whenBelowLimit(() -> sendReply(session, later, recipients)));
  }

  /** Sends the reply; may be called from any thread. */
  static void sendReply(Session session, ReplyCallback later, Reply reply) {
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
    return Target.KEYS;
  }

  @Override
  public Ordering ordering() {
    return Ordering.IN_ORDER;
  }
}
