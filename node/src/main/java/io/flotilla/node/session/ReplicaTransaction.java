package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.proposal.Request.Kind;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.Consumer;

/**
 * A transaction that only reads, on a replica, for a client that wants that (READONLY).
 *
 * <p>A replica writes nothing to the log, so the commands are sent one by one, and the watched keys
 * before them. They run in one turn of the shard's loop, so they all see the same moment, as those
 * of an entry do, and they share one limit on replies and work.
 *
 * @param exec the client's request
 * @param watched the keys that must not have changed
 * @param reads the commands
 */
@SuppressWarnings("ArrayRecordComponent") // never compared
record ReplicaTransaction(ClientRequest exec, List<Item.Watched> watched, List<byte[][]> reads) {
  private static final byte[] WATCH = Ascii.bytes("WATCH");

  /**
   * Begins.
   *
   * @param then takes what a leader's machine would answer: an array, or what is said instead
   */
  void begin(Session session, Shard shard, int slot, Consumer<Reply> then) {
    CommandBook book = session.front().book();
    Kind kind = session.shards().replicaRead();
    ShardRound round = new ShardRound(session, exec, replies -> then.accept(result(replies)));
    for (Item.Watched each : watched) {
      byte[][] argv = {WATCH, each.key()};
      round.add(shard, slot, kind, book.command(argv), argv);
    }
    for (byte[][] argv : reads) {
      round.add(shard, slot, kind, book.command(argv), argv);
    }
    round.beginAsTransaction();
  }

  private Reply result(List<Reply> replies) {
    for (Reply each : replies) {
      if (Refusals.isRefusal(each)) {
        return each;
      }
    }
    for (int i = 0; i < watched.size(); i++) {
      if (!replies.get(i).equals(Reply.array(Reply.integer(watched.get(i).version())))) {
        return Reply.NIL_ARRAY;
      }
    }
    return Reply.array(replies.subList(watched.size(), replies.size()));
  }
}
