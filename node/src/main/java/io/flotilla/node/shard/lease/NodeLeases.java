package io.flotilla.node.shard.lease;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.shard.hooks.Clocks;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The leases of a node's replicas. One timer renews them all, so that they share rounds and socket
 * writes, and it stops when no replica is being read.
 *
 * <p>Thread-safe; messages arrive on the home loop.
 */
public final class NodeLeases {
  /** Sends requests, which may be lost, delayed or duplicated. Called on the home loop. */
  public interface Transport {
    void request(NodeId leader, LeaseRequest request);

    void flush();
  }

  final ConnectionLoop home;
  final Clocks clocks;
  final LongAdder heldCommits = new LongAdder();
  private final long incarnation;
  private final Map<GroupId, ShardLeases> shards = new ConcurrentHashMap<>();
  private final LongAdder localReads = new LongAdder();
  private final Map<Fallback, LongAdder> fallbacks = new ConcurrentHashMap<>();
  private volatile @Nullable Transport transport;
  private volatile boolean fit = true;

  /** Confined to the home loop. */
  private boolean renewing;

  public NodeLeases(long incarnation, ConnectionLoop home, Clocks clocks) {
    this.incarnation = incarnation;
    this.home = home;
    this.clocks = clocks;
  }

  public void connect(Transport value) {
    transport = value;
  }

  /** An unfit node requests no leases as a follower, because commits would wait for it. */
  public void setFit(boolean value) {
    fit = value;
  }

  public void add(GroupId group, ShardLeases leases) {
    shards.put(group, leases);
  }

  public void remove(GroupId group) {
    shards.remove(group);
  }

  /** Handles a follower's request. The responder is called at most once, on the home loop. */
  public void onRequest(NodeId from, LeaseRequest request, Consumer<LeaseGrant> responder) {
    ShardLeases shard = shards.get(request.group());
    if (shard != null) {
      shard.onRequest(from, request, responder);
    }
  }

  public void onGrant(LeaseGrant grant) {
    ShardLeases shard = shards.get(grant.request().group());
    if (shard != null && grant.request().incarnation() == incarnation) {
      shard.onGrant(grant);
    }
  }

  long nanoTime() {
    return clocks.nanoTime().getAsLong();
  }

  void request(NodeId leader, GroupId group, Lease lease) {
    Transport peers = transport;
    if (peers != null && fit) {
      peers.request(leader, new LeaseRequest(incarnation, group, lease));
    }
  }

  void startRenewals() {
    home.execute(() -> {
      if (!renewing) {
        renew();
      }
    });
  }

  private void renew() {
    renewing = false;
    for (ShardLeases shard : shards.values()) {
      renewing |= shard.renew();
    }
    Transport peers = transport;
    if (peers != null) {
      peers.flush();
    }
    if (renewing) {
      home.schedule(this::renew, Lease.RENEWAL_NANOS);
    }
  }

  /** Counts the reads that a lease has confirmed. */
  public LongAdder localReads() {
    return localReads;
  }

  public LongAdder fallbacks(Fallback reason) {
    return fallbacks.computeIfAbsent(reason, unused -> new LongAdder());
  }

  /** How often a commit check has found that it must wait for a lease. */
  public long heldCommits() {
    return heldCommits.sum();
  }
}
