package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.proposal.Request.Kind;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** Several commands that one request of a client becomes, and their replies when all are there. */
final class ShardRound {
  private final Session session;
  private final ClientRequest request;
  private final Consumer<List<Reply>> then;
  private final List<PartRequest> parts = new ArrayList<>();
  private Reply[] replies = {};
  private int missing;

  /**
   * A round without commands yet.
   *
   * @param then takes the replies, in the order of the commands
   */
  ShardRound(Session session, ClientRequest request, Consumer<List<Reply>> then) {
    this.session = session;
    this.request = request;
    this.then = then;
  }

  /** Adds a command; see {@link PartRequest}. */
  void add(Shard shard, int slot, Kind kind, Command command, byte[][] argv) {
    int at = parts.size();
    parts.add(
        new PartRequest(
            session, shard, slot, kind, command, argv, request, reply -> take(at, reply)));
  }

  /** As {@link #begin}, for reads of one shard that must all see the same state. */
  void beginAsTransaction() {
    parts.stream().skip(1).forEach(PartRequest::continueTransaction);
    begin();
  }

  /** Submits them all, in one pass. */
  void begin() {
    replies = new Reply[parts.size()];
    missing = replies.length;
    if (missing == 0) {
      then.accept(List.of());
    }
    parts.forEach(session.shards()::submit);
  }

  private void take(int at, Reply reply) {
    replies[at] = reply;
    if (--missing == 0) {
      then.accept(List.of(replies));
    }
  }
}
