package io.flotilla.node.session;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.Iterator;
import java.util.List;

/**
 * Sends a plain client's PUBLISH after its pending write, as a transaction of that one command. The
 * log then keeps their order, so the PUBLISH need not stop the pipeline until the write has its
 * reply. Any other PUBLISH bypasses the log.
 */
final class PipelinedPublish {
  /** Bounds the search, and the messages that one write brings into the log. */
  private static final int MAX_DISTANCE = 32;

  /** Replicating a larger message costs more than the wait. */
  private static final int MAX_BYTES = 16 << 10;

  private PipelinedPublish() {}

  /** Submits a request that would wait for earlier replies, or returns false if it has to. */
  static boolean trySubmit(Session session, ClientRequest request) {
    if (!request.entry().command().fullName().equals("publish")
        || !session.isPlain()
        || session.client().type() == ClientType.PUBSUB
        || session.replyQueue().isWithheld()
        || request.cost() > MAX_BYTES) {
      return false;
    }
    ClusterView view = session.context().router().table().view();
    int slot = slotOfPendingWrite(session.replyQueue());
    ClusterView.Shard shard = slot < 0 ? null : view.shardOf(slot);
    if (shard == null || view.featureLevel() < FeatureLevel.SHARED_ROUNDS) {
      return false;
    }
    EntryCommand publish =
        requireNonNull(session.context().registry().entryCommand(request.entry()));
    Monitor.feed(session, request);
    request.setSlot(slot);
    session.replyQueue().add(request);
    List<byte[][]> commands =
        List.<byte[][]>of(requireNonNull(publish.argv(session, request.arguments())));
    session
        .shards()
        .submit(
            new SubRequest(
                session,
                shard,
                slot,
                new BatchItem.Transaction(List.of(), commands),
                request,
                (reply, times) -> publish.finish(session, request, onlyElement(reply), request)));
    return true;
  }

  /** A transaction that has failed has an error instead of an array. */
  private static Reply onlyElement(Reply reply) {
    return reply instanceof Reply.Array array ? array.elements().getFirst() : reply;
  }

  /** Negative if there is none, or if a command that no shard orders is still running. */
  private static int slotOfPendingWrite(ReplyQueue queue) {
    if (queue.requests().iterator().next().slot() < 0) {
      return KeySlot.NO_KEYS;
    }
    Iterator<ClientRequest> earlier = queue.newestFirst();
    for (int i = 0; i < MAX_DISTANCE && earlier.hasNext(); i++) {
      ClientRequest each = earlier.next();
      if (each.reply() == null && (each.slot() < 0 || isWrite(each.entry()))) {
        return each.slot();
      }
    }
    return KeySlot.NO_KEYS;
  }

  private static boolean isWrite(BoundCommand entry) {
    return entry.isExec() || entry.command().writes();
  }
}
