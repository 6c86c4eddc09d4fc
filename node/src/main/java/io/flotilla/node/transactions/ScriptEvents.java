package io.flotilla.node.transactions;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.ScriptCallRecorder;
import io.flotilla.node.forwarding.ScriptCallReport;
import io.flotilla.node.shard.ScriptLogger;
import io.flotilla.node.shard.hooks.NodeCall;
import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.node.shard.hooks.ScriptCallListener;
import io.flotilla.node.shard.hooks.Subscriptions;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.apply.ShardStats;
import io.flotilla.statemachine.apply.StateMachineObserver;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Collects what the scripts of one coordinated request do outside the keyspace. Only the last
 * attempt counts, so changes to the node wait for {@link #commit}.
 *
 * <p>Used by one thread at a time.
 */
final class ScriptEvents implements StateMachineObserver {
  /** A script may catch denials in a loop. Equals the default length of ACL LOG. */
  private static final int MAX_DENIALS = 128;

  /** A coordinated script runs on no shard. */
  private static final GroupId NO_SHARD = new GroupId(new UUID(0, 0));

  private final PubSubListener subscribers;
  private final ScriptCallListener node;
  private final ScriptLogger logger;
  private final boolean monitored;
  private final List<Denial> denials = new ArrayList<>(0);
  private final Set<Command> nodeCommands = new LinkedHashSet<>();
  private @Nullable ScriptCallRecorder calls;

  /** The error from a script's last call, kept until it is known whether it ends the script. */
  private Reply.@Nullable Error callError;

  ScriptEvents(
      PubSubListener subscribers, ScriptCallListener node, ScriptLogger logger, boolean monitored) {
    this.subscribers = subscribers;
    this.node = node;
    this.logger = logger;
    this.monitored = monitored;
  }

  /** Called when the last attempt has taken effect with this reply. */
  void commit(Reply reply) {
    if (!(reply instanceof Reply.Error)) {
      reportCaughtError();
    }
    nodeCommands.forEach(node::applyNodeCommand);
  }

  List<Denial> denials() {
    return denials;
  }

  ScriptCallReport report() {
    return calls == null ? ScriptCallReport.EMPTY : calls.report();
  }

  /** The shards emit the keyspace events when they replay the writes. */
  @Override
  public void onEvent(int database, NotificationClass eventClass, String event, byte[] key) {}

  @Override
  public void scriptCalled(Command command, int database, byte[][] argv, Reply reply) {
    reportCaughtError();
    callError = reply instanceof Reply.Error error ? error : null;
    recorder().called(command, database, argv, callError != null);
  }

  @Override
  public void scriptCallRejected(Command command, Reply.Error error) {
    reportCaughtError();
    callError = error;
    recorder().rejected(command);
  }

  private void reportCaughtError() {
    if (callError != null) {
      recorder().caught(callError);
      callError = null;
    }
  }

  private ScriptCallRecorder recorder() {
    if (calls == null) {
      calls = ScriptCallRecorder.ofRequest(monitored);
    }
    return calls;
  }

  @Override
  public void denied(Denial denial) {
    if (denials.size() < MAX_DENIALS) {
      denials.add(denial);
    }
  }

  @Override
  public void scriptLogged(int level, Supplier<byte[]> message) {
    logger.log(level, message);
  }

  @Override
  public int subscribers(boolean plain, SubscriberCounts.Kind kind, String name) {
    return visibleAt(plain).subscribers(kind, name);
  }

  @Override
  public int receivers(boolean plain, byte[] channel) {
    return visibleAt(plain).receivers(channel);
  }

  @Override
  public Collection<String> subscribedNames(boolean plain, SubscriberCounts.Kind kind) {
    return visibleAt(plain).subscribedNames(kind);
  }

  private Subscriptions visibleAt(boolean plain) {
    Subscriptions all = plain ? subscribers.ofAllNodes() : null;
    return all == null ? subscribers : all;
  }

  @Override
  public @Nullable Reply nodeReply(Command command, boolean plain, byte[][] argv) {
    return node.nodeReply(new NodeCall(command, argv, plain, NO_SHARD, ShardStats.NONE));
  }

  @Override
  public void nodeCommandCalled(Command command, boolean plain) {
    nodeCommands.add(command);
  }
}
