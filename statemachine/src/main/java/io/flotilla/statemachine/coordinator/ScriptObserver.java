package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.apply.StateMachineObserver;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.reply.Reply;
import java.util.Collection;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Passes the events of scripts to the request's observer, and turns their messages into effects.
 */
record ScriptObserver(StateMachineObserver node, Consumer<byte[][]> publisher)
    implements StateMachineObserver {
  @Override
  public void published(byte[] channel, byte[] text, boolean inShard) {
    publisher.accept(new byte[][] {Ascii.bytes(inShard ? "SPUBLISH" : "PUBLISH"), channel, text});
  }

  @Override
  public void onEvent(int database, NotificationClass eventClass, String event, byte[] key) {}

  @Override
  public void scriptLogged(int level, Supplier<byte[]> message) {
    node.scriptLogged(level, message);
  }

  @Override
  public void scriptCalled(Command command, int database, byte[][] argv, Reply reply) {
    node.scriptCalled(command, database, argv, reply);
  }

  @Override
  public void scriptCallRejected(Command command, Reply.Error error) {
    node.scriptCallRejected(command, error);
  }

  @Override
  public int subscribers(boolean plain, SubscriberCounts.Kind kind, String name) {
    return node.subscribers(plain, kind, name);
  }

  @Override
  public int receivers(boolean plain, byte[] channel) {
    return node.receivers(plain, channel);
  }

  @Override
  public Collection<String> subscribedNames(boolean plain, SubscriberCounts.Kind kind) {
    return node.subscribedNames(plain, kind);
  }

  @Override
  public void denied(Denial denial) {
    node.denied(denial);
  }

  @Override
  public @Nullable Reply nodeReply(Command command, boolean plain, byte[][] argv) {
    return node.nodeReply(command, plain, argv);
  }

  @Override
  public void nodeCommandCalled(Command command, boolean plain) {
    node.nodeCommandCalled(command, plain);
  }
}
