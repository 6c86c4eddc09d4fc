package io.flotilla.node.session;

import static java.util.Objects.requireNonNull;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.forwarding.ForwardingStrand;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.SessionPauseReasons.Reason;
import io.flotilla.node.shard.LocalShard;
import io.flotilla.node.shard.Request.Kind;
import io.flotilla.node.shard.Strand;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.Map;
import java.util.function.ToIntBiFunction;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Submits a connection's requests to shards, through one order-preserving {@link Strand} per shard,
 * and handles their failures.
 *
 * <p>A request that was submitted to the log is never resubmitted. One that definitely had no
 * effect gets a reply based on the known leader, or waits until a leader is known. See {@link
 * ParkedRequests}, and {@link ErrorReplies} for the error texts. A plain client's requests all go
 * through one {@link ForwardingStrand} instead, which handles their failures itself.
 */
final class ShardRequests {
  private final Session session;
  private final SessionContext context;
  private final Map<GroupId, OpenStrand> strands = new HashMap<>();

  /** The most recently used strand. */
  private @Nullable OpenStrand lastStrand;

  /** A strand and its replica. The replica is a different object after it has been rebuilt. */
  private record OpenStrand(LocalShard shard, Strand strand) {}

  private final ParkedRequests parked;

  /** Replaces all other strands for a plain client; created on first use. */
  private @Nullable ForwardingStrand forwarded;

  /**
   * Caches the last shard looked up, from one view, and its replica. Cleared when a request fails,
   * as it does on a closed replica.
   */
  private @Nullable Shard lastShard;

  private @Nullable LocalShard lastReplica;

  ShardRequests(Session session) {
    this.session = session;
    this.context = session.context();
    this.parked = new ParkedRequests(session, this);
  }

  /** The requests that failed without effect and are waiting to be retried or redirected. */
  ParkedRequests parked() {
    return parked;
  }

  // ------------------------------------------------------------------ submission

  /** See {@link Session#submitToShard}. */
  void submit(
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
    if (session.isPlain()) {
      return forwarded()::withdrawBlocking;
    }
    return () -> {
      LocalShard local = context.shards().local(shardRequest.shard.group());
      if (local != null) {
        strand(local).withdraw(shardRequest);
      }
    };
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
    return context.settings().linearizableReplicaReads() ? Kind.REPLICA_READ : Kind.STALE_READ;
  }

  /** The strand of a plain client. */
  ForwardingStrand forwarded() {
    if (forwarded == null) {
      forwarded =
          requireNonNull(context.forwarder(), "the node does not forward commands")
              .strand(session.connection().loop(), session, session.id());
    }
    return forwarded;
  }

  void submit(ShardRequest request) {
    if (session.isPlain()) {
      if (!forwarded().submit(new PlainRequest(request))) {
        session.waits().begin(Reason.BACKPRESSURE);
      }
      return;
    }
    context.slotLoad().count(request.slot);
    LocalShard local = replicaOf(request.shard);
    if (local == null) {
      failed(request, new Failure.NotLeader(null));
    } else if (!strand(local).submit(request)) {
      session.waits().begin(Reason.BACKPRESSURE);
    }
  }

  @SuppressWarnings("ReferenceEquality") // a rebuilt replica is a different object
  private Strand strand(LocalShard local) {
    OpenStrand open = lastStrand;
    if (open == null || open.shard() != local) {
      open = strands.get(local.group());
      if (open == null || open.shard() != local) {
        open = new OpenStrand(local, local.strand(session.connection().loop(), session));
        strands.put(local.group(), open);
      }
      lastStrand = open;
    }
    return open.strand();
  }

  @SuppressWarnings("ReferenceEquality") // same instance within one view
  private @Nullable LocalShard replicaOf(Shard shard) {
    if (shard != lastShard || lastReplica == null) {
      lastShard = shard;
      lastReplica = context.shards().local(shard.group());
    }
    return lastReplica;
  }

  /**
   * Releases replicas that were removed from this node; an idle connection would otherwise keep
   * their data in memory.
   */
  void releaseClosedReplicas() {
    strands
        .values()
        .removeIf(open -> !open.shard().equals(context.shards().local(open.shard().group())));
    lastStrand = null;
    lastReplica = null;
  }

  /** Whether every request to this shard has completed. */
  boolean isIdle(LocalShard local) {
    return strand(local).isIdle();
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

  /**
   * The minimum of a replica count over the shards, each at the index of this connection's last
   * write.
   */
  int minReplicas(ToIntBiFunction<LocalShard, Long> count) {
    int min = Integer.MAX_VALUE;
    for (OpenStrand open : strands.values()) {
      long index = open.strand().lastIndex();
      if (index > 0) {
        min = Math.min(min, count.applyAsInt(open.shard(), index));
      }
    }
    if (min == Integer.MAX_VALUE) {
      for (Shard shard : context.router().table().led()) {
        LocalShard local = context.shards().local(shard.group());
        min = Math.min(min, local == null ? 0 : count.applyAsInt(local, 0L));
      }
    }
    return min == Integer.MAX_VALUE ? 0 : min;
  }

  // ------------------------------------------------------------------ failures

  /**
   * Handles a request that got no reply from the state machine: replies with an error, or waits
   * until the shard has a ready leader.
   */
  void failed(ShardRequest request, Failure failure) {
    lastReplica = null;
    switch (failure) {
      case Failure.NotLeader notLeader -> {
        updateHints(request.shard, notLeader.hint());
        parked.park(request, failure);
      }
      case Failure.NotOwned notOwned when request.watches() -> request.complete(Reply.NIL_ARRAY);
      case Failure.NotOwned notOwned -> parked.park(request, failure);
      case Failure.NotReady notReady -> parked.park(request, failure);
      case Failure.Overloaded overloaded -> request.complete(ErrorReplies.of(failure));
      case Failure.TooLarge tooLarge -> request.complete(ErrorReplies.of(failure));
      case Failure.Unknown unknown -> request.complete(ErrorReplies.of(failure));
      case Failure.Unconfirmed unconfirmed -> request.complete(ErrorReplies.of(failure));
    }
  }

  /**
   * Updates the leader hints from a rejection. If the local replica knows no leader, the hint that
   * names this node is withdrawn. If it names itself, it is transferring leadership and may keep
   * it. A rejection may be older than the current hint, so the replica is queried again first.
   */
  private void updateHints(Shard shard, @Nullable LeaderHint hint) {
    RouteTable routes = context.router().table();
    if (hint != null) {
      if (!hint.node().equals(routes.self())) {
        context.hints().offer(shard.group(), hint);
      }
      return;
    }
    LeaderHint known = context.hints().leader(shard.group());
    LocalShard local = context.shards().local(shard.group());
    if (known != null
        && known.node().equals(routes.self())
        && (local == null || !known.equals(local.leader()))) {
      context.hints().rejected(shard.group(), known);
      context.router().refresh();
    }
  }

  /**
   * Whether the local replica has seen a newer term than the hint behind the routes. The leader
   * that they name has then been deposed, and a redirect to it would bounce the client back and
   * forth.
   */
  boolean isOutdated(RouteTable routes, int slot) {
    Shard shard = routes.view().shardOf(slot);
    LocalShard local = shard == null ? null : context.shards().local(shard.group());
    return (shard != null && local != null && local.term() > routes.leaderTerm(shard))
        || isArriving(routes, slot);
  }

  /**
   * Whether a shard led by this node owns the slot or is about to, before the metadata group's
   * update has reached this node.
   */
  private boolean isArriving(RouteTable routes, int slot) {
    for (Shard shard : routes.led()) {
      LocalShard local = context.shards().local(shard.group());
      if (local != null && (local.slots().served().has(slot) || local.slots().isArriving(slot))) {
        return true;
      }
    }
    return false;
  }

  /** Whether the shard currently cannot determine if it owns the slot. */
  boolean isInCutOver(Shard shard, int slot) {
    LocalShard local = replicaOf(shard);
    return local != null && local.slots().inCutOver().has(slot);
  }
}
