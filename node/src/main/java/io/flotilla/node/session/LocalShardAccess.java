package io.flotilla.node.session;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.CommandRunner.Target;
import io.flotilla.node.session.SessionPauseReasons.Reason;
import io.flotilla.node.session.TransactionState.Watch;
import io.flotilla.node.shard.LocalShard;
import io.flotilla.node.shard.Strand;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToIntBiFunction;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Serves a cluster client from this node's replicas, through one order-preserving {@link Strand}
 * per shard, and redirects it to the other nodes.
 *
 * <p>A request that was submitted to the log is never resubmitted. One that definitely had no
 * effect gets a reply based on the known leader, or waits until a leader is known. See {@link
 * ParkedRequests}, and {@link ErrorReplies} for the error texts.
 */
final class LocalShardAccess extends ShardAccess {
  private final Map<GroupId, OpenStrand> strands = new HashMap<>();

  /** The most recently used strand. */
  private @Nullable OpenStrand lastStrand;

  /** A strand and its replica. The replica is a different object after it has been rebuilt. */
  private record OpenStrand(LocalShard shard, Strand strand) {}

  /** The heap of the requests that still run after the connection has closed. */
  private long abandonedBytes;

  private final ParkedRequests parked;
  private final CrossSlotAccess crossSlot;

  /** The slot ownership epoch under which the queued requests were routed. */
  private long slotsEpoch;

  /**
   * Caches the last shard looked up, from one view, and its replica. Cleared when a request fails,
   * as it does on a closed replica.
   */
  private @Nullable Shard lastShard;

  private @Nullable LocalShard lastReplica;

  LocalShardAccess(Session session) {
    super(session);
    this.parked = new ParkedRequests(session, this);
    this.crossSlot = new CrossSlotAccess(session);
    this.slotsEpoch = context.router().table().view().slotsEpoch();
  }

  // ------------------------------------------------------------------ routing

  @Override
  boolean route(ClientRequest request, BoundCommand entry) {
    if (crossSlot.holds(request)) {
      return false;
    }
    boolean named = entry.target() == Target.SLOT;
    byte[][] argv = request.arguments();
    int slot = named ? KeySlot.named(argv) : KeySlot.of(entry, argv);
    if ((slot == KeySlot.CROSS_SLOT || session.transactions().isOpen())
        && !named
        && entry.isShardCommand()
        && crossSlot.isEnabled()) {
      request.setForwarded(!session.transactions().isOpen()); // EXEC routes the whole transaction.
      return !request.isForwarded()
          || crossSlot.route(request, KeySlot.ofFirstKey(entry, argv)) != null;
    }
    request.setForwarded(false);
    if (slot == KeySlot.CROSS_SLOT) {
      session.dispatcher().reject(request, ErrorReplies.CROSS_SLOT);
      return false;
    }
    if (slot < 0) {
      return named || routesToAnyShard(request);
    }
    if (named && !isCovered(slot)) {
      session.replyQueue().add(request);
      request.complete(KeyedCommand.emptyReply(request));
      return false;
    }
    boolean allowReplica = entry.readsReplicas() && session.client().isReadOnly();
    Route.Local local = routeLocally(request, slot, allowReplica);
    if (local == null) {
      return false;
    }
    request.setRoute(slot, local);
    return true;
  }

  /**
   * A script without keys runs on any shard. A node that leads none redirects it to the leader of
   * the first slot; in a transaction the other commands determine the shard.
   */
  private boolean routesToAnyShard(ClientRequest request) {
    return !context.router().table().led().isEmpty()
        || session.transactions().isOpen()
        || routeLocally(request, 0, false) != null;
  }

  /** Whether the slot's keys count as this node's, for this connection. */
  private boolean isCovered(int slot) {
    RouteTable routes = context.router().table();
    return routes.route(slot, coversReplicas(routes)) instanceof Route.Local;
  }

  /**
   * Returns the slot's shard if it is served here. Otherwise the request has been redirected, or
   * waits until a route is known.
   *
   * @param allowReplica whether a replica may serve it
   */
  private Route.@Nullable Local routeLocally(
      ClientRequest request, int slot, boolean allowReplica) {
    RouteTable routes = context.router().table();
    Route route = routes.route(slot, allowReplica);
    if (allowReplica && route instanceof Route.Local here && isCatchingUp(here.shard())) {
      route = routes.route(slot, false);
    }
    if (route instanceof Route.Down && request.entry().target() == Target.KEYS) {
      route = context.router().redirectIfStarting(route, slot);
    }
    boolean inCutOver = route instanceof Route.Local local && isInCutOver(local.shard(), slot);
    // In-flight requests may still bounce back from the slot's previous shard, and must not be
    // overtaken.
    if ((inCutOver || routes.view().slotsEpoch() != slotsEpoch)
        && !session.replyQueue().isEmpty()) {
      session.dispatcher().hold(request, Reason.IN_ORDER);
      return null;
    }
    slotsEpoch = routes.view().slotsEpoch();
    if (route instanceof Route.Local local && !inCutOver) {
      return local;
    }
    boolean outdated = inCutOver || (route instanceof Route.Moved && isOutdated(routes, slot));
    if ((outdated || isTransient(route))
        && context.nanoTime() - request.sinceNanos() < context.settings().parkNanos()) {
      session.dispatcher().hold(request, Reason.NO_LEADER);
      session.awaitRouteChange(routes);
    } else {
      session
          .dispatcher()
          .reject(
              request,
              outdated ? ErrorReplies.CLUSTER_DOWN : KeyedCommand.notServedReply(request, route));
    }
    return null;
  }

  private static boolean isTransient(Route route) {
    return route instanceof Route.Down down && down.reason() != Route.Reason.NOT_SERVED;
  }

  /**
   * Only its shard can determine whether a script adds data, and one that releases a lock or drains
   * a queue must run even when memory is short.
   */
  @Override
  @Nullable Reply growthRejection(ClientRequest request) {
    Command command = request.entry().command();
    Reply rejection = context.admission().rejection(command, request.group());
    if (rejection instanceof Reply.Error error
        && error.code().equals("OOM")
        && command.runsScriptThatWrites()
        && !session.transactions().isOpen()) {
      request.overLimit();
      return null;
    }
    return rejection;
  }

  @Override
  @Nullable Reply growthRejectionAtExec(ClientRequest queued) {
    return growthRejection(queued);
  }

  @Override
  void runKeyless(ClientRequest request, ShardFanOut fanOut) {
    if (fanOut.readsKeys(request)) {
      fanOut.fanOutInOrder(session, request);
      return;
    }
    boolean hasShards = !coveredShards(context.router().table()).isEmpty();
    fanOut.fanOut(
        session,
        request,
        /* repeatAny= */ false,
        hasShards ? reply -> ShardFanOut.complete(session, request, reply) : request::complete);
  }

  @Override
  List<Shard> coveredShards(RouteTable routes) {
    return routes.led();
  }

  @Override
  @Nullable ScanStep scanStep(RouteTable routes, boolean useReplicas, byte[][] argv) {
    return ScanStep.from(routes, useReplicas, recentlyLed(), argv);
  }

  private SlotSet recentlyLed() {
    return context.router().ledSlots().recent(System.nanoTime());
  }

  /** An empty result would make a client with an old list of masters miss keys. */
  @Override
  Reply.@Nullable Error listingRejection(RouteTable routes) {
    return routes.led().isEmpty() && !recentlyLed().isEmpty()
        ? ErrorReplies.NO_LONGER_MASTER
        : null;
  }

  // ------------------------------------------------------------------ transactions

  @Override
  boolean runsOnShard(BoundCommand entry) {
    return entry.isShardCommand();
  }

  @Override
  Reply.@Nullable Error queuingRejection(BoundCommand entry) {
    return multiShardRejection(entry, context.router().table());
  }

  /** Checked again at EXEC, because the node may have become the leader of another shard. */
  private static Reply.@Nullable Error multiShardRejection(BoundCommand entry, RouteTable routes) {
    return entry.coversShards() && routes.led().size() > 1
        ? new Reply.Error(
            "ERR '"
                + entry.command().fullName()
                + "' spans several shards on this node, but a transaction is limited to one")
        : null;
  }

  @Override
  void routeTransaction(
      ClientRequest request, List<ClientRequest> commands, TransactionAccess access) {
    if (crossSlot.holds(request)
        || (crossSlot.isEnabled() && crossSlot.routesTransaction(request, commands, access))) {
      return;
    }
    TransactionState transaction = session.transactions();
    int slot = KeySlot.NO_KEYS;
    boolean oneSlot = true;
    boolean needsShard = false;
    for (int i = 0; i < commands.size(); i++) {
      ClientRequest each = commands.get(i);
      if (!each.entry().isShardCommand() && !ClusterScanCommand.readsShard(each)) {
        continue;
      }
      // Denied commands are routed too, or the routing would reveal whether a queued AUTH is valid.
      int keySlot = KeySlot.of(each.entry(), each.arguments());
      oneSlot &= keySlot != KeySlot.CROSS_SLOT && (keySlot < 0 || slot < 0 || keySlot == slot);
      slot = keySlot >= 0 ? keySlot : slot;
      needsShard |= access.rejection(i) == null;
    }
    RouteTable routes = context.router().table();
    for (ClientRequest each : commands) {
      Reply.Error several = multiShardRejection(each.entry(), routes);
      if (several != null) {
        session.dispatcher().reject(request, RedisErrors.execAbort(several));
        return;
      }
    }
    Shard shard = slot >= 0 ? routes.view().shardOf(slot) : null;
    for (Watch each : transaction.watches()) {
      int keySlot = HashSlot.of(each.condition().key());
      Shard owner = routes.view().shardOf(keySlot);
      oneSlot &= shard == null || (owner != null && owner.id().equals(shard.id()));
      shard = shard == null ? owner : shard;
      slot = slot < 0 ? keySlot : slot;
    }
    if (transaction.hasWatchedMoved(routes)) {
      transaction.abort(request);
      return;
    }
    if (!oneSlot) {
      session.dispatcher().reject(request, ErrorReplies.CROSS_SLOT);
      return;
    }
    if (slot < 0 && needsShard) {
      shard = routes.led().isEmpty() ? null : routes.led().get(0);
      if (shard == null) {
        session.dispatcher().reject(request, ErrorReplies.CLUSTER_DOWN);
        return;
      }
    }
    boolean ofReplica = false;
    if (slot >= 0) {
      boolean mayRead =
          session.client().isReadOnly()
              && !transaction.changes()
              && !transaction.anyQueued(ClusterScanCommand::readsShard);
      Route.Local local = routeLocally(request, slot, mayRead);
      if (local == null) {
        return;
      }
      ShardId now = local.shard().id();
      if (!transaction.watches().stream().allMatch(each -> each.shard().equals(now))) {
        transaction.abort(request);
        return;
      }
      shard = local.shard();
      ofReplica = !local.leader();
      request.setSlot(slot);
    }
    transaction.submit(request, commands, access, shard, ofReplica);
  }

  // ------------------------------------------------------------------ submission

  @Override
  void submit(ShardRequest request) {
    if (request.clientRequest().isForwarded()) {
      crossSlot.submit(request);
      return;
    }
    if (request.needsForwarding) {
      crossSlot.forwarding().submit(request);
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

  @Override
  void withdraw(ShardRequest request) {
    if (request.clientRequest().isForwarded()) {
      crossSlot.forwarding().withdraw(request);
      return;
    }
    LocalShard local = context.shards().local(request.shard.group());
    if (local != null) {
      strand(local).withdraw(request);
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
  @Override
  void tick() {
    strands
        .values()
        .removeIf(open -> !open.shard().equals(context.shards().local(open.shard().group())));
    lastStrand = null;
    lastReplica = null;
  }

  @Override
  void close() {
    crossSlot.close();
    for (ClientRequest request : session.replyQueue().requests()) {
      if (request.reply() == null && !request.outlivesConnection()) {
        abandonedBytes += request.heapBytes();
      }
    }
    context.requestMemory().add(abandonedBytes);
    releaseIfDrained();
  }

  @Override
  void releaseIfDrained() {
    if (abandonedBytes > 0 && strands.values().stream().allMatch(open -> open.strand().isIdle())) {
      context.requestMemory().add(-abandonedBytes);
      abandonedBytes = 0;
    }
  }

  /** Whether every request to this shard has completed. */
  boolean isIdle(LocalShard local) {
    return strand(local).isIdle();
  }

  @Override
  @Nullable CompletableFuture<?> pendingCommits() {
    return crossSlot.pendingCommits();
  }

  @Override
  int replicasPersisted() {
    return minReplicas(LocalShard::replicasPersisted, ShardAccess::replicasPersisted);
  }

  @Override
  int replicasApplied() {
    return minReplicas(LocalShard::replicasApplied, ShardAccess::replicasApplied);
  }

  /**
   * The minimum of a replica count over the shards, each at the index of this connection's last
   * write.
   */
  private int minReplicas(
      ToIntBiFunction<LocalShard, Long> count, ToIntFunction<ShardAccess> forwardedCount) {
    int min = crossSlot.replicas(forwardedCount);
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

  @Override
  @Nullable ParkedRequests parked() {
    return parked.isEmpty() ? null : parked;
  }

  /** Replies with an error, or waits until the shard has a ready leader. */
  @Override
  void failed(ShardRequest request, Failure failure) {
    if (request.clientRequest().isForwarded() || request.needsForwarding) {
      crossSlot.forwarding().failed(request, failure);
      return;
    }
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
   *
   * <p>An absent replica proves nothing: it may lead while the node still loads other replicas, and
   * it reports its leadership only once per term.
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
        && local != null
        && !known.equals(local.leader())) {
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
  private boolean isInCutOver(Shard shard, int slot) {
    LocalShard local = replicaOf(shard);
    return local != null && local.slots().inCutOver().has(slot);
  }
}
