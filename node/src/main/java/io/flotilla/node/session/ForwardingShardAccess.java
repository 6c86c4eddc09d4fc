package io.flotilla.node.session;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.forwarding.ForwardingStrand;
import io.flotilla.node.forwarding.ReplicaCounts;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.SessionPauseReasons.Reason;
import io.flotilla.node.shard.Request;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Serves a plain client from all shards. Its requests go to their leaders through one {@link
 * ForwardingStrand}, which sends them again after a failover or a slot move.
 */
final class ForwardingShardAccess extends ShardAccess {
  /** Created on first use. */
  private @Nullable ForwardingStrand strand;

  ForwardingShardAccess(Session session) {
    super(session);
  }

  /** A transaction is routed as a whole by EXEC, and a shard channel needs no shard. */
  @Override
  boolean route(ClientRequest request, BoundCommand entry) {
    if (session.transactions().isOpen() || !entry.isShardCommand()) {
      return true;
    }
    RouteTable table = context.router().table();
    int slot =
        PlainRouting.slotOfKeys(table.view(), request.database(), entry, request.arguments());
    Shard shard = table.shardOf(Math.max(0, slot));
    if (slot == KeySlot.CROSS_SLOT || shard == null) {
      session
          .dispatcher()
          .reject(request, shard == null ? ErrorReplies.NOT_SERVED : PlainRouting.CROSS_SLOT);
      return false;
    }
    request.setRoute(Math.max(0, slot), new Route.Local(shard, true));
    return true;
  }

  /** The shard's leader checks this, but Redis also checks memory when it queues a command. */
  @Override
  @Nullable Reply growthRejection(ClientRequest request) {
    if (!session.transactions().isOpen()) {
      return null;
    }
    Reply rejection = context.admission().rejection(request.entry().command(), request.group());
    return Meter.OUT_OF_MEMORY.equals(rejection) ? rejection : null;
  }

  @Override
  @Nullable Reply growthRejectionAtExec(ClientRequest queued) {
    return null;
  }

  @Override
  Reply.@Nullable Error queuingRejection(BoundCommand entry) {
    return null;
  }

  /** SELECT runs there too, for the commands after it. */
  @Override
  boolean runsOnShard(BoundCommand entry) {
    return entry.isShardCommand() || PlainTransactionRoute.isSelect(entry);
  }

  @Override
  void routeTransaction(
      ClientRequest request, List<ClientRequest> commands, TransactionAccess access) {
    TransactionState transaction = session.transactions();
    RouteTable routes = context.router().table();
    if (transaction.hasWatchedMoved(routes)) {
      transaction.abort(request);
      return;
    }
    PlainTransactionRoute route = new PlainTransactionRoute(routes.view(), request.database());
    transaction.watches().forEach(each -> route.addWatched(each.condition()));
    for (int i = 0; i < commands.size(); i++) {
      ClientRequest each = commands.get(i);
      if (runsOnShard(each.entry()) && each.errorInExec() == null) {
        route.addCommand(each.entry(), each.arguments(), access.rejection(i) == null);
      }
    }
    Shard shard = route.slot() < 0 ? null : routes.view().shardOf(route.slot());
    Reply rejection =
        route.slot() >= 0 && shard == null ? ErrorReplies.NOT_SERVED : route.rejection();
    if (rejection != null) {
      session.dispatcher().reject(request, rejection);
      return;
    }
    request.setSlot(route.slot());
    transaction.submit(request, commands, access, shard, false);
  }

  @Override
  void runKeyless(ClientRequest request, ShardFanOut fanOut) {
    ClusterView view = context.router().table().view();
    int slot =
        PlainRouting.slotOfKeyless(view, request.database(), request.entry(), request.arguments());
    if (slot == ShardRequest.NO_SLOT
        && view.coordinatesRequests()
        && PlainRouting.isFlush(request.entry())) {
      slot = 0; // The coordinator runs it on all shards.
    }
    Shard shard = slot == ShardRequest.NO_SLOT ? null : view.shardOf(slot);
    if (shard != null) {
      Route.Local route = new Route.Local(shard, true);
      request.setRoute(slot, route);
      if (request.entry().flushesFirstDatabase(request.database())) {
        submit(
            new SubRequest(
                session,
                shard,
                slot,
                Request.Kind.WRITE,
                request.entry().command(),
                request.arguments(),
                request,
                reply -> ShardFanOut.complete(session, request, reply)));
      } else {
        submitRouted(request, route, null);
      }
      return;
    }
    fanOut.fanOutInOrder(session, request);
  }

  @Override
  List<Shard> coveredShards(RouteTable routes) {
    return routes.view().shardsWithSlots();
  }

  @Override
  @Nullable ScanStep scanStep(RouteTable routes, boolean useReplicas, byte[][] argv) {
    return ScanStep.ofCluster(routes, argv);
  }

  @Override
  void submit(ShardRequest request) {
    if (!strand().submit(new PlainRequest(request))) {
      session.waits().begin(Reason.BACKPRESSURE);
    }
  }

  @Override
  void withdraw(ShardRequest request) {
    strand().withdrawBlocking();
  }

  @Override
  void failed(ShardRequest request, Failure failure) {
    request.complete(ErrorReplies.of(failure));
  }

  @Override
  int replicasPersisted() {
    return strand().minReplicas(ReplicaCounts::persisted);
  }

  @Override
  int replicasApplied() {
    return strand().minReplicas(ReplicaCounts::applied);
  }

  @Override
  @Nullable CompletableFuture<?> pendingCommits() {
    return strand == null ? null : strand.pendingCommits();
  }

  boolean hasWritten() {
    return strand != null && strand.hasWritten();
  }

  @Override
  @Nullable ParkedRequests parked() {
    return null;
  }

  @Override
  void abandon() {
    if (strand != null) {
      strand.abandon();
    }
  }

  @Override
  void close() {
    if (strand != null) {
      strand.closed(session.context().requestMemory());
    }
  }

  private ForwardingStrand strand() {
    if (strand == null) {
      // The ID of a cluster client may be that of another client at the leader's node.
      long client = session.isPlain() ? session.id() : ClientTrackingListener.NO_CLIENT;
      strand =
          requireNonNull(context.forwarder(), "the node does not forward commands")
              .strand(session.connection().loop(), session, client);
    }
    return strand;
  }
}
