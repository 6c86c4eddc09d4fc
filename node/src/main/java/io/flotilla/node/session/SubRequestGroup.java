package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.reply.ReplySize;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/**
 * The sub-requests that one client request expands to. Collects their replies until all have
 * arrived.
 */
final class SubRequestGroup {
  /** The groups of a connection that lack replies. */
  private static final class Incomplete implements SessionFeature {
    final Set<SubRequestGroup> groups = new HashSet<>();

    @Override
    public void closed() {
      for (SubRequestGroup group : groups) {
        for (int i = 0; i < group.replies.length; i++) {
          group.discardIfLarge(i);
        }
      }
    }
  }

  private static final Reply DISCARDED = Reply.error("ERR the client has disconnected");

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
  void add(Shard shard, int slot, Kind kind, Command command, byte[][] argv) {
    int at = parts.size();
    parts.add(
        new SubRequest(
            session, shard, slot, kind, command, argv, request, reply -> onReply(at, reply)));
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
    } else {
      incomplete().add(this);
    }
    parts.forEach(session.shards()::submit);
  }

  private void onReply(int at, Reply reply) {
    replies[at] = reply;
    if (session.isClosed()) {
      discardIfLarge(at);
    }
    if (--missing == 0) {
      incomplete().remove(this);
      callback.accept(List.of(replies));
    }
  }

  private Set<SubRequestGroup> incomplete() {
    return session.feature(Incomplete.class, unused -> new Incomplete()).groups;
  }

  /** A closed connection has no reservation for replies, and another shard may take long. */
  private void discardIfLarge(int at) {
    if (replies[at] != null && ReplySize.of(replies[at]) >= ReplyFlowControl.COUNTED_FROM_BYTES) {
      replies[at] = DISCARDED;
    }
  }
}
