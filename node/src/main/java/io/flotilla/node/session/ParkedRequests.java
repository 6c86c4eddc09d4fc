package io.flotilla.node.session;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.SessionPauseReasons.Reason;
import io.flotilla.node.shard.LocalShard;
import io.flotilla.statemachine.apply.ServedSlots;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Holds one connection's requests that definitely had no effect, until they can be retried or
 * redirected.
 *
 * <pre>
 *   rejected ─▶ parked ─┬─ another leader is known ────────────────▶ MOVED
 *                  ▲    ├─ this node is the ready leader ──────────▶ resubmitted
 *                  │    ├─ its slot is now served here ────────────▶ resubmitted to that shard
 *                  │    ├─ a later request of the connection ran ──▶ CLUSTERDOWN: it would be out of order
 *                  │    └─ the wait times out ─────────────────────▶ CLUSTERDOWN
 *                  └────── rejected again ◀── resubmitted
 * </pre>
 *
 * <p>A leader rejects requests for a few hundred milliseconds while it transfers leadership, and a
 * new leader does so until it has applied an entry of its own term. A client that got CLUSTERDOWN
 * in that time would show an error to its user, or retry immediately and get the same error. Only
 * requests that definitely had no effect are parked, so nothing can run twice
 * (docs/internals/replication.md#writes); a request with an unknown outcome is never parked.
 *
 * <p><b>Order.</b> While any request is parked, the socket is not read. Requests are resubmitted in
 * arrival order, and only after all requests to the same shard have completed. A request that could
 * only run after a later one from its connection is not run at all.
 *
 * <p><b>Limits.</b> Bytes: a parked request still counts as in flight ({@link
 * io.flotilla.node.resp.RequestMemoryLimit}). Count: {@link #MAX_PARKED}. Time: {@link
 * SessionSettings#parkMillis()}, measured from the first rejection.
 *
 * <p>Confined to the connection's loop.
 */
final class ParkedRequests {
  /**
   * Limit across all connections of a node; enough for many clients with deep pipelines. Rechecking
   * more than this on every routing change would overload a node that is just taking over.
   */
  static final int MAX_PARKED = 100_000;

  /**
   * Retry interval for a leader that is transferring leadership: about ten attempts per transfer.
   */
  private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  /**
   * Retry interval after NotOwned: each attempt costs a log entry, and the result changes only with
   * the metadata.
   */
  private static final long NOT_OWNED_RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  /** A request, its failure, and the earliest time to retry it. */
  private record Parked(ShardRequest request, Failure cause, long notBeforeNanos) {}

  private final Session session;
  private final LocalShardAccess shards;
  private List<Parked> waiting = new ArrayList<>();

  private @Nullable RouteTable awaited;
  private boolean recheckPosted;
  private boolean timerArmed;

  ParkedRequests(Session session, LocalShardAccess shards) {
    this.session = session;
    this.shards = shards;
  }

  boolean isEmpty() {
    return waiting.isEmpty();
  }

  /**
   * Parks a request that definitely had no effect, or replies immediately if the reply is already
   * known.
   */
  void park(ShardRequest request, Failure failure) {
    SessionContext context = session.context();
    Reply otherwise = ErrorReplies.of(failure);
    long now = context.nanoTime();
    Reply known =
        awaitsReplica(request, failure) ? null : immediateReply(request, context.router().table());
    if (known != null) {
      request.complete(known);
      return;
    }
    if (session.isClosed()) {
      request.complete(otherwise);
      return;
    }
    if (!shardOf(request, context.router().table()).id().equals(request.shard.id())) {
      request.firstRejectedNanos = null;
    }
    Long first = request.firstRejectedNanos;
    if (first == null) {
      request.firstRejectedNanos = now;
      context.counters().parked.increment();
    }
    boolean timedOut = now - (first == null ? now : first) >= context.settings().parkNanos();
    if (timedOut || context.parked().get() >= MAX_PARKED) {
      context.counters().leaderWaitTimeouts.increment();
      request.complete(otherwise);
      return;
    }
    context.parked().incrementAndGet();
    boolean notOwned = failure instanceof Failure.NotOwned;
    waiting.add(
        new Parked(request, failure, now + (notOwned ? NOT_OWNED_RETRY_NANOS : RETRY_NANOS)));
    session.waits().begin(Reason.PARKED);
    if (!recheckPosted) { // recheck after the rest of the current run of completions
      recheckPosted = true;
      session.scheduleRecheck();
    }
  }

  /**
   * Whether it is a keyless read of a replica that is in a slot cutover, where a leader change does
   * not help.
   */
  private static boolean awaitsReplica(ShardRequest request, Failure cause) {
    return cause instanceof Failure.NotOwned
        && request.slot == ShardRequest.NO_SLOT
        && request.readsReplica();
  }

  /** The reply that can be given without waiting; null if there is none yet. */
  private @Nullable Reply immediateReply(ShardRequest request, RouteTable routes) {
    if (request.slot == ShardRequest.NO_SLOT) {
      NodeId leader = routes.leader(request.shard);
      boolean elsewhere = leader != null && !leader.equals(routes.self());
      return elsewhere ? ErrorReplies.CLUSTER_DOWN : null; // it has no slot to redirect
    }
    Route route = routes.route(request.slot, false);
    return switch (route) {
      case Route.Moved moved ->
          shards.isOutdated(routes, request.slot)
              ? null
              : KeyedCommand.notServedReply(request.clientRequest(), route);
      case Route.Down down ->
          down.reason() == Route.Reason.NOT_SERVED ? ErrorReplies.of(route) : null;
      case Route.Local local ->
          local.shard().id().equals(request.shard.id()) || !request.watches()
              ? null
              : Reply.NIL_ARRAY;
    };
  }

  /** Rechecks each parked request: the routes may have changed, or it may have timed out. */
  void recheck() {
    recheckPosted = false;
    if (waiting.isEmpty()) {
      return;
    }
    SessionContext context = session.context();
    RouteTable routes = context.router().table();
    long now = context.nanoTime();
    List<Parked> previous = waiting;
    waiting = new ArrayList<>();
    List<ShardRequest> retries = new ArrayList<>();
    Set<GroupId> waitedFor = new HashSet<>();
    CompletedRequests completed = new CompletedRequests(session.replyQueue().requests());
    boolean soon = false;
    for (Parked each : previous) {
      ShardRequest request = each.request;
      Long first = request.firstRejectedNanos;
      boolean ofReplica = awaitsReplica(request, each.cause);
      Reply known = ofReplica ? null : immediateReply(request, routes);
      // A retry could pop an element for a client that has disconnected.
      boolean abandoned = request.blocking && session.hasInputEnded();
      if (known == null && abandoned && isFirstInQueue(request)) {
        known = Reply.NIL_ARRAY;
      }
      if (known == null
          && (first == null
              || now - first >= context.settings().parkNanos()
              || completed.hasOvertaken(request, each.cause instanceof Failure.NotOwned))) {
        context.counters().leaderWaitTimeouts.increment();
        known = ErrorReplies.of(each.cause);
      }
      if (known != null) {
        context.parked().decrementAndGet();
        request.complete(known);
        completed.addIfComplete(request.clientRequest());
        continue;
      }
      Shard shard = shardOf(request, routes);
      LocalShard before = context.shards().local(request.shard.group());
      LocalShard local = context.shards().local(shard.group());
      boolean serves = local != null && (ofReplica || local.isLeading());
      if (local != null
          && serves
          && !abandoned
          && isDue(each, local.slots(), now)
          && !waitedFor.contains(request.shard.group())
          && (before == null || shards.isIdle(before))) {
        follow(each, shard, local.slots());
        context.parked().decrementAndGet();
        retries.add(request);
      } else {
        waiting.add(each);
        waitedFor.add(request.shard.group());
        soon |= serves;
      }
    }
    retries.sort(Comparator.comparingInt(completed::positionOf));
    retries.forEach(shards::submit);
    if (waiting.isEmpty()) {
      session.waits().end(Reason.PARKED);
    } else {
      await(routes, soon);
    }
  }

  /** Whether all earlier requests have completed, so that a reply to this one overtakes none. */
  private boolean isFirstInQueue(ShardRequest request) {
    return session.replyQueue().requests().iterator().next().equals(request.queueEntry());
  }

  /** The shard that the request belongs to now. */
  private static Shard shardOf(ShardRequest request, RouteTable routes) {
    Shard owner =
        request.slot == ShardRequest.NO_SLOT || request.watches()
            ? null
            : routes.view().shardOf(request.slot);
    return owner == null ? request.shard : owner;
  }

  private static boolean isDue(Parked parked, ServedSlots slots, long nowNanos) {
    if (parked.cause instanceof Failure.NotOwned(int slot)) {
      if (slots.inCutOver().has(slot)) {
        return false;
      }
      if (slots.served().has(slot) || slot != parked.request.slot) {
        return true;
      }
    }
    return nowNanos - parked.notBeforeNanos >= 0;
  }

  /**
   * Points the request at this shard. A blocked client may see many migrations, and gets the full
   * wait time for each.
   */
  private void follow(Parked parked, Shard shard, ServedSlots slots) {
    ShardRequest request = parked.request;
    if (!shard.id().equals(request.shard.id())) {
      request.shard = shard;
      request.clientRequest().setRoute(request.slot, new Route.Local(shard, true));
    }
    if (parked.cause instanceof Failure.NotOwned(int slot) && slots.served().has(slot)) {
      request.firstRejectedNanos = null;
    }
  }

  @SuppressWarnings("ReferenceEquality") // identity is intended
  private void await(RouteTable routes, boolean soon) {
    if (awaited != routes) {
      awaited = routes;
      session.awaitRouteChange(routes);
    }
    if (soon && !timerArmed) {
      timerArmed = true;
      session
          .connection()
          .loop()
          .schedule(
              () -> {
                timerArmed = false;
                session.dispatcher().recheck();
              },
              RETRY_NANOS);
    }
  }

  /** Called when the connection has closed. Parked requests fail without running. */
  void close() {
    session.context().parked().addAndGet(-waiting.size());
    List<Parked> failed = waiting;
    waiting = new ArrayList<>();
    failed.forEach(each -> each.request.complete(ErrorReplies.of(each.cause)));
  }
}
