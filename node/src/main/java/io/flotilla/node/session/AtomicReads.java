package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.function.Consumer;

/** Reads the keys of a node command in one transaction, at either port. */
public final class AtomicReads {
  private AtomicReads() {}

  /**
   * Runs the reads on the shard of the request's keys, of which there must be at least one.
   *
   * @param callback receives an array of their replies, or an error such as a redirect. It must
   *     reserve what it keeps of them.
   */
  public static void submit(
      Session session, ClientRequest request, List<byte[][]> reads, Consumer<Reply> callback) {
    RouteTable routes = session.context().router().table();
    int slot =
        session.isPlain()
            ? PlainRouting.slotOfKeys(
                routes.view(), request.database(), request.entry(), request.arguments())
            : KeySlot.of(request.entry(), request.arguments());
    if (slot < 0) {
      callback.accept(session.isPlain() ? PlainRouting.CROSS_SLOT : ErrorReplies.CROSS_SLOT);
      return;
    }
    ClusterView.Shard owner = routes.shardOf(slot);
    Route route =
        session.isPlain() && owner != null
            ? new Route.Local(owner, true)
            : routes.route(slot, false);
    if (!(route instanceof Route.Local local)) {
      callback.accept(ErrorReplies.of(route));
      return;
    }
    request.setSlot(slot);
    BatchItem.Transaction transaction = new BatchItem.Transaction(List.of(), reads);
    session
        .shards()
        .submit(
            new SubRequest(
                session,
                local.shard(),
                slot,
                transaction,
                request,
                (reply, times) -> {
                  session.flow().written(request);
                  callback.accept(reply);
                }));
  }
}
