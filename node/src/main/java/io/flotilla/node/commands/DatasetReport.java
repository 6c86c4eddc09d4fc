package io.flotilla.node.commands;

import io.flotilla.node.commands.NodeInfo.Replica;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.EntryCommand;
import io.flotilla.node.session.NodeCommand;
import io.flotilla.node.session.Session;
import io.flotilla.node.session.SessionContext;
import io.flotilla.node.shard.hooks.NodeCall;
import io.flotilla.statemachine.apply.KeyCounts;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.function.UnaryOperator;

/** A command that reports key counts. In a transaction, its shard's are those at its position. */
interface DatasetReport extends NodeCommand.Async, EntryCommand {
  /** Starts the command, which passes each replica's statistics through {@code adjust}. */
  void report(
      Session session,
      byte[][] argv,
      UnaryOperator<Replica> adjust,
      NodeCommand.ReplyCallback callback);

  @Override
  default void begin(Session session, byte[][] argv, NodeCommand.ReplyCallback callback) {
    report(session, argv, UnaryOperator.identity(), callback);
  }

  @Override
  default byte[][] argv(Session session, byte[][] argv) {
    return new byte[][] {Ascii.bytes("INFO")};
  }

  @Override
  default void finish(
      Session session, ClientRequest queued, Reply fromShard, NodeCommand.ReplyCallback callback) {
    if (fromShard.equals(RedisErrors.notForShard("info"))) {
      begin(session, queued.arguments(), callback);
    } else if (fromShard instanceof Reply.Array array) {
      KeyCounts counts = KeyCounts.of(array);
      ClusterView.Shard shard =
          counts.slot() < 0
              ? null
              : session.context().router().table().view().shardOf(counts.slot());
      report(
          session,
          queued.arguments(),
          each ->
              shard != null && shard.id().equals(each.shard())
                  ? each.with(each.stats().with(counts.withMeansOf(each.stats().databases())))
                  : each,
          callback);
    } else {
      callback.complete(fromShard);
    }
  }

  /** Replaces the cached statistics of a script's shard with its current ones. */
  static UnaryOperator<Replica> currentFor(SessionContext context, NodeCall call) {
    return each -> isOwn(context, call, each) ? each.with(call.stats()) : each;
  }

  /** Whether the script runs on this replica. */
  static boolean isOwn(SessionContext context, NodeCall call, Replica replica) {
    ClusterView.Shard shard = context.router().table().view().shard(replica.shard());
    return shard != null && shard.group().equals(call.shard());
  }
}
