package io.flotilla.node.pubsub;

import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.EntryCommand;
import io.flotilla.node.session.LimitCheck;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.TransactionLimits;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE, which send one confirmation per name. */
final class SubscribeCommand implements CommandRunner, EntryCommand, LimitCheck {
  private static final Reply.Error TOO_MANY =
      Reply.error(
          "ERR too many subscriptions on this node; raise client.subscription-mebibytes or -Xmx");

  private final PubSubBroker broker;
  private final PlainPubSub plain;
  private final Topic topic;

  SubscribeCommand(PubSubBroker broker, PlainPubSub plain, Topic topic) {
    this.broker = broker;
    this.plain = plain;
    this.topic = topic;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    List<Reply> replies = subscribe(session, request);
    if (replies.getFirst() instanceof Reply.Error error) {
      request.complete(error);
    } else {
      Subscriber.of(session, broker, plain).confirm(request, replies.iterator(), replies.size());
    }
  }

  /**
   * EXEC's array holds only one reply per command, so the other confirmations follow it, as in
   * Redis when the command is last in the transaction.
   */
  @Override
  public void runInExec(Session session, ClientRequest queued, ReplyCallback later) {
    plain.awaitAnnouncement(session, null);
    replyInExec(session, subscribe(session, queued).iterator(), later);
  }

  @Override
  public void check(Session session, ClientRequest queued, TransactionLimits transaction) {
    if (!QueuedSubscriptions.of(session, transaction)
        .trySubscribe(broker, topic, queued.arguments())) {
      throw CommandException.ofLimit(TOO_MANY);
    }
  }

  @Override
  public byte @Nullable [][] argv(Session session, byte[][] argv) {
    return !session.isClosed() && broker.hasCapacityFor(argv)
        ? Subscriber.of(session, broker, plain).reserve(topic, argv)
        : null;
  }

  @Override
  public boolean onlyPrepares() {
    return true;
  }

  static void replyInExec(Session session, Iterator<Reply> replies, ReplyCallback later) {
    Reply first = replies.next();
    replies.forEachRemaining(session::push);
    later.complete(first);
  }

  private List<Reply> subscribe(Session session, ClientRequest request) {
    byte[][] argv = request.arguments();
    Subscriber subscriber = Subscriber.of(session, broker, plain);
    Reply rejection = subscriber.hasReserved(argv) || broker.hasCapacityFor(argv) ? null : TOO_MANY;
    if (rejection == null && topic == Topic.SHARD_CHANNEL) {
      rejection = PublishCommand.rejection(session, request);
    }
    if (rejection != null) {
      return List.of(rejection);
    }
    if (topic == Topic.SHARD_CHANNEL && !session.isPlain()) {
      broker.watchRoutes(subscriber, session.context().router());
    }
    List<Reply> replies = new ArrayList<>();
    for (int i = 1; i < argv.length; i++) {
      replies.add(subscriber.subscribe(topic, argv[i]));
    }
    return replies;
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
