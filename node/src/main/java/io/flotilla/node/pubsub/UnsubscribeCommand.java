package io.flotilla.node.pubsub;

import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.NodeCommand.ReplyCallback;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;

/** UNSUBSCRIBE, PUNSUBSCRIBE and SUNSUBSCRIBE, which send one confirmation per name. */
final class UnsubscribeCommand implements CommandRunner {
  private final PubSubBroker broker;
  private final PlainPubSub plain;
  private final Topic topic;

  UnsubscribeCommand(PubSubBroker broker, PlainPubSub plain, Topic topic) {
    this.broker = broker;
    this.plain = plain;
    this.topic = topic;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    Subscriber subscriber = Subscriber.of(session, broker, plain);
    byte[][] argv = request.arguments();
    int names = argv.length > 1 ? argv.length - 1 : subscriber.names(topic).size();
    subscriber.confirm(request, unsubscribe(session, argv), names);
  }

  @Override
  public void runInExec(Session session, ClientRequest queued, ReplyCallback later) {
    plain.awaitAnnouncement(session, null);
    SubscribeCommand.replyInExec(session, unsubscribe(session, queued.arguments()), later);
  }

  /** Removes one subscription per iteration step, so that the replies are never all in memory. */
  private Iterator<Reply> unsubscribe(Session session, byte[][] argv) {
    Subscriber subscriber = Subscriber.of(session, broker, plain);
    List<byte[]> names =
        argv.length > 1
            ? Arrays.asList(argv).subList(1, argv.length)
            : subscriber.names(topic).stream().map(Ascii::bytes).toList();
    return names.isEmpty()
        ? List.of(subscriber.emptyConfirmation(topic)).iterator()
        : names.stream().map(name -> subscriber.unsubscribe(topic, name)).iterator();
  }

  /** Runs locally even for shard channels: unsubscribing does not need the shard's leader. */
  @Override
  public Target target() {
    return Target.NODE;
  }

  @Override
  public Ordering ordering() {
    return Ordering.IN_ORDER;
  }
}
