package io.flotilla.node.pubsub;

import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.NodeCommand.Later;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;

/** SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE: the client is told once for each name. */
final class Subscribing implements CommandRunner {
  private static final Reply TOO_MANY =
      Reply.error("ERR too many subscriptions on this node (client.subscription-mebibytes)");

  private final Exchange exchange;
  private final Topic topic;

  Subscribing(Exchange exchange, Topic topic) {
    this.exchange = exchange;
    this.topic = topic;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    List<Reply> told = subscribe(session, request);
    if (told.getFirst() instanceof Reply.Error error) {
      request.answer(error);
    } else {
      told.forEach(session::push);
      request.answerNothing();
    }
  }

  /**
   * EXEC's array has room for one reply: the others follow behind it, as they do in Redis where the
   * command is the transaction's last.
   */
  @Override
  public void runInExec(Session session, ClientRequest queued, Later later) {
    answerInExec(session, subscribe(session, queued).iterator(), later);
  }

  static void answerInExec(Session session, Iterator<Reply> told, Later later) {
    Reply first = told.next();
    told.forEachRemaining(session::push);
    later.answer(first);
  }

  private List<Reply> subscribe(Session session, ClientRequest request) {
    byte[][] argv = request.arguments();
    Reply refusal = exchange.hasRoomFor(argv) ? null : TOO_MANY;
    if (refusal == null && topic == Topic.SHARD_CHANNEL) {
      refusal = ShardPublishing.refusal(session, request);
    }
    if (refusal != null) {
      return List.of(refusal);
    }
    Subscriber subscriber = Subscriber.of(session, exchange);
    if (topic == Topic.SHARD_CHANNEL) {
      exchange.follow(subscriber, session.front().router());
    }
    List<Reply> told = new ArrayList<>();
    for (int i = 1; i < argv.length; i++) {
      told.add(subscriber.subscribe(topic, argv[i]));
    }
    return told;
  }

  @Override
  public Target target() {
    return topic == Topic.SHARD_CHANNEL ? Target.KEYS : Target.NODE;
  }

  @Override
  public Turn turn() {
    return Turn.IN_TURN;
  }
}
