package io.flotilla.node.pubsub;

import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.CommandRunner;
import io.flotilla.node.session.NodeCommand.Later;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;

/** UNSUBSCRIBE, PUNSUBSCRIBE and SUNSUBSCRIBE: the client is told once for each name. */
final class Unsubscribing implements CommandRunner {
  private final Exchange exchange;
  private final Topic topic;

  Unsubscribing(Exchange exchange, Topic topic) {
    this.exchange = exchange;
    this.topic = topic;
  }

  @Override
  public void run(Session session, ClientRequest request) {
    unsubscribe(session, request.arguments()).forEachRemaining(session::push);
    request.answerNothing();
  }

  @Override
  public void runInExec(Session session, ClientRequest queued, Later later) {
    Subscribing.answerInExec(session, unsubscribe(session, queued.arguments()), later);
  }

  /** Ends one subscription at each step, so that the replies are never all in memory. */
  private Iterator<Reply> unsubscribe(Session session, byte[][] argv) {
    Subscriber subscriber = Subscriber.of(session, exchange);
    List<byte[]> names =
        argv.length > 1
            ? Arrays.asList(argv).subList(1, argv.length)
            : subscriber.names(topic).stream().map(Ascii::bytes).toList();
    return names.isEmpty()
        ? List.of(subscriber.toldOfNone(topic)).iterator()
        : names.stream().map(name -> subscriber.unsubscribe(topic, name)).iterator();
  }

  /** Also a shard channel's: who has left a shard need not ask its leader. */
  @Override
  public Target target() {
    return Target.NODE;
  }

  @Override
  public Turn turn() {
    return Turn.IN_TURN;
  }
}
