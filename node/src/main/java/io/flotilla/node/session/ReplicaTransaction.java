package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.statemachine.commands.transactions.TransactionCommands;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.Consumer;

/**
 * A read-only transaction that runs on a replica, for a READONLY client.
 *
 * <p>A replica cannot write to the log, so the watched keys and then the commands are submitted as
 * individual reads. They run in one pass of the shard loop, so they all see the same state, like
 * the commands of an entry, and they share one limit on replies and work.
 *
 * @param exec the client's request
 * @param watched the keys that must not have changed
 * @param reads the commands
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record ReplicaTransaction(
    ClientRequest exec, List<BatchItem.Watched> watched, List<byte[][]> reads) {

  /**
   * Starts the transaction.
   *
   * @param callback receives the reply that a leader's state machine would give: an array, or the
   *     reply that replaces it
   */
  void begin(Session session, Shard shard, int slot, Consumer<Reply> callback) {
    CommandRegistry registry = session.context().registry();
    Kind kind = session.shards().replicaRead();
    SubRequestGroup group =
        new SubRequestGroup(session, exec, replies -> callback.accept(result(replies)));
    for (BatchItem.Watched each : watched) {
      byte[][] argv = TransactionCommands.checkTokenArguments(each.key(), each.version());
      group.add(shard, slot, kind, TransactionCommands.CHECK_TOKEN, argv);
    }
    for (byte[][] argv : reads) {
      group.add(shard, slot, kind, registry.command(argv), argv);
    }
    group.beginAsTransaction();
  }

  private Reply result(List<Reply> replies) {
    for (Reply each : replies) {
      if (ErrorReplies.isRejection(each)) {
        return each;
      }
    }
    for (int i = 0; i < watched.size(); i++) {
      if (!replies.get(i).equals(Reply.ONE)) {
        return Reply.NIL_ARRAY;
      }
    }
    return Reply.array(replies.subList(watched.size(), replies.size()));
  }
}
