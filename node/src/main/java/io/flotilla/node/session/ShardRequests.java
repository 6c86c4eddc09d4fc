package io.flotilla.node.session;

import io.flotilla.node.metadata.ClusterView.Shard;
import io.flotilla.node.proposal.Failure;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LocalShard;
import io.flotilla.node.proposal.Request.Kind;
import io.flotilla.node.proposal.ShardLog.LeaderHint;
import io.flotilla.node.proposal.Strand;
import io.flotilla.node.routing.Route;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.session.WaitReasons.Reason;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.reply.Reply;
import java.util.HashMap;
import java.util.Map;
import java.util.function.ToIntBiFunction;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * What a connection asks of shards: the way there, by a {@link Strand} for each, which keeps the
 * order, and what becomes of a request that was refused.
 *
 * <p>What was handed to the log is never submitted a second time. What certainly did not happen is
 * answered by what is known of the shard's leader, or waits until something is known: see {@link
 * Parking}, and {@link Refusals} for the words.
 */
final class ShardRequests {
  private final Session session;
  private final Front front;
  private final Map<GroupId, OpenStrand> strands = new HashMap<>();

  /** The one that was used last. */
  private @Nullable OpenStrand lastStrand;

  /**
   * A strand, and the replica that it leads to: another object once the replica has been rebuilt.
   */
  private record OpenStrand(LocalShard shard, Strand strand) {}

  private final Parking parking;

  /**
   * The shard that was looked up last, of one view, and its replica; forgotten when a request
   * fails, as at one that was closed.
   */
  private @Nullable Shard lastShard;

  private @Nullable LocalShard lastReplica;

  ShardRequests(Session session) {
    this.session = session;
    this.front = session.front();
    this.parking = new Parking(session, this);
  }

  /** Requests that came back undone, until it is known where they belong. */
  Parking parking() {
    return parking;
  }

  // ------------------------------------------------------------------ the way there

  /** See {@link Session#ask}. */
  void submit(ClientRequest request, Route.Local route, @Nullable UnaryOperator<Reply> told) {
    submit(new PlacedRequest(session, route.shard(), kind(request, route.leader()), request, told));
  }

  /** See {@link Session#askToWait}. */
  Runnable submitToWait(ClientRequest request, UnaryOperator<Reply> told) {
    Shard shard = shardOf(request);
    PlacedRequest placed = new PlacedRequest(session, shard, Kind.WRITE, request, told);
    placed.blocking = true;
    submit(placed);
    return () -> {
      LocalShard local = front.shards().local(placed.shard.group());
      if (local != null) {
        strand(local).withdraw(placed);
      }
    };
  }

  long waitingBytes(ClientRequest request) {
    LocalShard local = front.shards().local(shardOf(request).group());
    return local == null ? 0 : local.waitingBytes();
  }

  private static Shard shardOf(ClientRequest request) {
    Route.Local route = request.route();
    if (route == null) {
      throw new IllegalArgumentException("a request without keys is of no shard");
    }
    return route.shard();
  }

  private Kind kind(ClientRequest request, boolean leader) {
    if (request.entry().command().body() instanceof Body.Write) {
      return Kind.WRITE;
    }
    return leader ? Kind.READ : replicaRead();
  }

  /** How clients read replicas. */
  Kind replicaRead() {
    return front.settings().linearizableReplicaReads() ? Kind.REPLICA_READ : Kind.STALE_READ;
  }

  void submit(ShardRequest request) {
    front.slotLoad().count(request.slot);
    LocalShard local = replicaOf(request.shard);
    if (local == null) {
      failed(request, new Failure.NotLeader(null));
    } else if (!strand(local).submit(request)) {
      session.waits().begin(Reason.PRESSED);
    }
  }

  @SuppressWarnings("ReferenceEquality") // a rebuilt replica is another one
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

  @SuppressWarnings("ReferenceEquality") // of the very view
  private @Nullable LocalShard replicaOf(Shard shard) {
    if (shard != lastShard || lastReplica == null) {
      lastShard = shard;
      lastReplica = front.shards().local(shard.group());
    }
    return lastReplica;
  }

  /**
   * Lets go of replicas that have left this node: an idle connection would keep their data in
   * memory.
   */
  void forgetClosed() {
    strands
        .values()
        .removeIf(open -> !open.shard().equals(front.shards().local(open.shard().group())));
    lastStrand = null;
    lastReplica = null;
  }

  /** Whether every request that went to this shard has come back. */
  boolean isIdle(LocalShard local) {
    return strand(local).isIdle();
  }

  /** Whether the replica here is too far behind after its start to be read. */
  boolean isCatchingUp(Shard shard) {
    LocalShard local = front.shards().local(shard.group());
    return local == null || !local.hasCaughtUp();
  }

  /**
   * Whether this connection's reads without keys are of the replicas here: it reads replicas, and
   * the node is a master to nobody.
   */
  boolean coversReplicas(RouteTable routes) {
    return session.client().isReadOnly() && routes.led().isEmpty();
  }

  /** See {@link Session#readReplicas}. */
  void expectReplicaReads() {
    RouteTable routes = front.router().table();
    if (!coversReplicas(routes)) {
      return; // clients say READONLY to masters too, whose replicas they never read
    }
    for (Shard shard : routes.held()) {
      LocalShard local = front.shards().local(shard.group());
      if (local != null) {
        local.expectReplicaReads();
      }
    }
  }

  /** The least of a count of replicas, by shard and the index of this connection's last write. */
  int leastReplicas(ToIntBiFunction<LocalShard, Long> count) {
    int least = Integer.MAX_VALUE;
    for (OpenStrand open : strands.values()) {
      long index = open.strand().lastIndex();
      if (index > 0) {
        least = Math.min(least, count.applyAsInt(open.shard(), index));
      }
    }
    if (least == Integer.MAX_VALUE) {
      for (Shard shard : front.router().table().led()) {
        LocalShard local = front.shards().local(shard.group());
        least = Math.min(least, local == null ? 0 : count.applyAsInt(local, 0L));
      }
    }
    return least == Integer.MAX_VALUE ? 0 : least;
  }

  // ------------------------------------------------------------------ what comes back undone

  /**
   * There is no reply of the machine: says why, or waits until the shard has a leader that serves.
   */
  void failed(ShardRequest request, Failure failure) {
    lastReplica = null;
    switch (failure) {
      case Failure.NotLeader refused -> {
        learn(request.shard, refused.hint());
        parking.park(request, failure);
      }
      case Failure.NotOwned notOwned when request.watches() -> request.fill(Reply.NIL_ARRAY);
      case Failure.NotOwned notOwned -> parking.park(request, failure);
      case Failure.NotReady notReady -> parking.park(request, failure);
      case Failure.Overloaded overloaded -> request.fill(Refusals.of(failure));
      case Failure.TooLarge tooLarge -> request.fill(Refusals.of(failure));
      case Failure.Unknown unknown -> request.fill(Refusals.of(failure));
      case Failure.Unconfirmed unconfirmed -> request.fill(Refusals.of(failure));
    }
  }

  /**
   * Takes what a refusal says of the leader into the hints. Where the local replica knows of no
   * leader, its own word is taken back; where it names itself, it is handing its leadership over
   * just now, and may keep it. A refusal may be older than the word: it is asked again what it
   * knows.
   */
  private void learn(Shard shard, @Nullable LeaderHint hint) {
    RouteTable routes = front.router().table();
    if (hint != null) {
      if (!hint.node().equals(routes.self())) {
        front.hints().offer(shard.group(), hint);
      }
      return;
    }
    LeaderHint known = front.hints().leader(shard.group());
    LocalShard local = front.shards().local(shard.group());
    if (known != null
        && known.node().equals(routes.self())
        && (local == null || !known.equals(local.leader()))) {
      front.hints().refused(shard.group(), known);
      front.router().refresh();
    }
  }

  /**
   * Whether the local replica has seen a newer term than the hint that routes go by: the leader
   * that they name has been voted out, and to send a client there would be to send it back and
   * forth.
   */
  boolean isOutdated(RouteTable routes, int slot) {
    Shard shard = routes.view().shardOf(slot);
    LocalShard local = shard == null ? null : front.shards().local(shard.group());
    return (shard != null && local != null && local.term() > routes.leaderTerm(shard))
        || isArriving(routes, slot);
  }

  /**
   * Whether a shard that is led here has the slot or is about to, before this node has heard of it
   * from the metadata group.
   */
  private boolean isArriving(RouteTable routes, int slot) {
    for (Shard shard : routes.led()) {
      LocalShard local = front.shards().local(shard.group());
      if (local != null && (local.slots().served().has(slot) || local.slots().isArriving(slot))) {
        return true;
      }
    }
    return false;
  }

  /** Whether the shard cannot tell at the moment if the slot is its own. */
  boolean isInCutOver(Shard shard, int slot) {
    LocalShard local = replicaOf(shard);
    return local != null && local.slots().inCutOver().has(slot);
  }
}
