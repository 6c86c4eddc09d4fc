package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * The sub-requests that one client request expands to. Collects their replies until all have
 * arrived.
 */
final class SubRequestGroup {
  private final Session session;
  private final ClientRequest request;
  private final Consumer<List<Reply>> callback;
  private final List<SubRequest> parts = new ArrayList<>();
  private Reply[] replies = {};
  private int missing;

  /**
   * Creates an empty group.
   *
   * @param callback receives the replies, in command order
   */
  SubRequestGroup(Session session, ClientRequest request, Consumer<List<Reply>> callback) {
    this.session = session;
    this.request = request;
    this.callback = callback;
  }

  /** Adds a command; see {@link SubRequest}. */
  SubRequest add(Shard shard, int slot, Kind kind, Command command, byte[][] argv) {
    int at = parts.size();
    parts.add(
        new SubRequest(
            session, shard, slot, kind, command, argv, request, reply -> onReply(at, reply)));
    return parts.getLast();
  }

  /** Like {@link #begin}, for reads of one shard that must all see the same state. */
  void beginAsTransaction() {
    parts.stream().skip(1).forEach(SubRequest::continueTransaction);
    begin();
  }

  /** Submits all sub-requests in one pass. */
  void begin() {
    replies = new Reply[parts.size()];
    missing = replies.length;
    if (missing == 0) {
      callback.accept(List.of());
    }
    parts.forEach(session.shards()::submit);
  }

  private void onReply(int at, Reply reply) {
    replies[at] = reply;
    if (--missing == 0) {
      callback.accept(List.of(replies));
    }
  }
}
