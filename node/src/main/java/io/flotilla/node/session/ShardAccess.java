package io.flotilla.node.session;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.shard.LocalShard;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * How a session's requests reach their shards, which depends on its port: {@link LocalShardAccess}
 * at the cluster port, and {@link ForwardingShardAccess} at the plain port. Confined to the
 * connection's loop.
 */
abstract sealed class ShardAccess permits LocalShardAccess, ForwardingShardAccess {
  final Session session;
  final SessionContext context;

  ShardAccess(Session session) {
    this.session = session;
    this.context = session.context();
  }

  /** Finds the shard of the request's keys; returns false if it has completed or is waiting. */
  abstract boolean route(ClientRequest request, BoundCommand entry);

  /** The error for a command that may add data; null if it may run or be queued. */
  abstract @Nullable Reply growthRejection(ClientRequest request);

  /** Like {@link #growthRejection}, for a queued command when EXEC starts. */
  abstract @Nullable Reply growthRejectionAtExec(ClientRequest queued);

  /** Whether the command may use keys that it does not name, so that its shard checks the ACL. */
  final boolean needsPermissions(Command command) {
    return command.runsScript() || SortPatterns.isSort(command);
  }

  /** The error if MULTI cannot queue the command; null if it can. */
  abstract Reply.@Nullable Error queuingRejection(BoundCommand entry);

  /** Whether a queued command is part of the shard's transaction. */
  abstract boolean runsOnShard(BoundCommand entry);

  /** Passes EXEC to {@link TransactionState#submit}, or else rejects, aborts or holds it. */
  abstract void routeTransaction(
      ClientRequest request, List<ClientRequest> commands, TransactionAccess access);

  /** Runs a command without keys. */
  abstract void runKeyless(ClientRequest request, ShardFanOut fanOut);

  /** The shards that together form the keyspace that the client sees. */
  abstract List<Shard> coveredShards(RouteTable routes);

  /** The error if KEYS or DBSIZE cannot use those shards; null if it can. */
  Reply.@Nullable Error listingRejection(RouteTable routes) {
    return null;
  }

  /** Whether a request can reach a leader on another node. */
  final boolean canForward(RouteTable routes) {
    return context.forwarder() != null
        && routes.view().featureLevel() >= FeatureLevel.PLAIN_CLIENTS;
  }

  /** The step at the cursor of a SCAN over those shards; null at the end. */
  abstract @Nullable ScanStep scanStep(RouteTable routes, boolean useReplicas, byte[][] argv);

  /** Sends a request to its shard, in order with the connection's other requests to that shard. */
  abstract void submit(ShardRequest request);

  /** Unblocks the client of a blocking request. */
  abstract void withdraw(ShardRequest request);

  /** Handles a request that got no reply from the state machine. */
  abstract void failed(ShardRequest request, Failure failure);

  /** Null unless a request has had its reply before its COMMITs; completes when some have ended. */
  abstract @Nullable CompletableFuture<?> pendingCommits();

  /** See {@link Session#replicasPersisted}. */
  abstract int replicasPersisted();

  /** See {@link Session#replicasApplied}. */
  abstract int replicasApplied();

  /** The requests that wait to be retried or redirected; null if there are none. */
  abstract @Nullable ParkedRequests parked();

  /** Called periodically. */
  void tick() {}

  /** Called when the client has given up, so that other nodes can drop its requests too. */
  void abandon() {}

  /** Called when the connection has closed. */
  void close() {}

  /** Called when requests of a closed connection have completed. */
  void releaseIfDrained() {}

  /** See {@link Session#submitToShard}. */
  void submitRouted(
      ClientRequest request, Route.Local route, @Nullable UnaryOperator<Reply> replyMapper) {
    submit(
        new SingleShardRequest(
            session, route.shard(), kind(request, route.leader()), request, replyMapper));
  }

  /** See {@link Session#submitBlocking}. */
  Runnable submitBlocking(ClientRequest request, UnaryOperator<Reply> replyMapper) {
    Shard shard = shardOf(request);
    SingleShardRequest shardRequest =
        new SingleShardRequest(session, shard, Kind.WRITE, request, replyMapper);
    shardRequest.blocking = true;
    submit(shardRequest);
    return () -> withdraw(shardRequest);
  }

  long blockedBytes(ClientRequest request) {
    LocalShard local = context.shards().local(shardOf(request).group());
    return local == null ? 0 : local.blockedBytes();
  }

  private static Shard shardOf(ClientRequest request) {
    Route.Local route = request.route();
    if (route == null) {
      throw new IllegalArgumentException("a request without keys has no shard");
    }
    return route.shard();
  }

  private Kind kind(ClientRequest request, boolean leader) {
    if (request.entry().command().body() instanceof Body.Write) {
      return Kind.WRITE;
    }
    return leader ? Kind.READ : replicaRead();
  }

  /** The request kind for replica reads. */
  Kind replicaRead() {
    return context.allowsStaleReads() ? Kind.STALE_READ : Kind.REPLICA_READ;
  }

  /** Whether the local replica is still too far behind after startup to serve reads. */
  boolean isCatchingUp(Shard shard) {
    LocalShard local = context.shards().local(shard.group());
    return local == null || !local.hasCaughtUp();
  }

  /**
   * Whether this connection's keyless reads use the local replicas: it is READONLY, and the node
   * leads no shard.
   */
  boolean coversReplicas(RouteTable routes) {
    return session.client().isReadOnly() && routes.led().isEmpty();
  }

  /** See {@link Session#readReplicas}. */
  void expectReplicaReads() {
    RouteTable routes = context.router().table();
    if (!coversReplicas(routes)) {
      return; // clients also send READONLY to masters, whose replicas they never read
    }
    for (Shard shard : routes.held()) {
      LocalShard local = context.shards().local(shard.group());
      if (local != null) {
        local.expectReplicaReads();
      }
    }
  }
}
