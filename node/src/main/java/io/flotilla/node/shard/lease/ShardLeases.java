package io.flotilla.node.shard.lease;

import io.flotilla.node.consensus.ReplicationHooks;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.shard.readindex.OriginTerm;
import io.flotilla.node.shard.readindex.ReadIndexResponse;
import io.flotilla.node.shard.readindex.ReadPoint;
import io.flotilla.node.shard.readindex.ReplicaProgress;
import io.flotilla.statemachine.apply.LeaseReads;
import io.flotilla.statemachine.apply.PendingKeys;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.settings.LocalReads;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One replica's leases: those that it holds as a leader or a follower, and those that it grants.
 *
 * <p>Thread-safe unless a method states otherwise.
 */
public final class ShardLeases implements ReplicationHooks {
  /** The result of {@link #leaderReadIndex} without a lease. */
  public static final long NO_LEASE = -1;

  /** Leases are renewed for this long after a read. */
  private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** Covers a lease, and the slew of the leader's clock. */
  private static final long HORIZON_MILLIS = Lease.MILLIS * 5 / 2;

  /** More rounds in flight would mean that they take longer than a lease lasts. */
  private static final int MAX_RENEWALS = 4;

  /**
   * What a follower needs for a read.
   *
   * @param horizonMillis an upper bound of the leader's time
   */
  public record FollowerView(PendingKeys pending, long horizonMillis) {}

  private final NodeLeases node;
  private final ShardLog log;
  private final Consumer<LongConsumer> rounds;
  private final LongSupplier leaderMillis;
  private final ReplicaProgress.Local progress;
  private final CommitLimit commits;
  private final ReceivedEntries entries;

  private volatile LocalReads mode = LocalReads.OFF;
  private volatile @Nullable Lease asLeader;
  private volatile @Nullable LeaseGrant asFollower;
  private volatile boolean readSinceRenewal;
  private volatile boolean renewing;

  // Confined to the home loop.
  private long readNanos;
  private long grantedNanos;
  private int renewals;

  /**
   * Creates the state of a replica without leases.
   *
   * @param rounds starts a ReadIndex round, and passes its result to the callback
   */
  public ShardLeases(
      NodeLeases node,
      ShardLog log,
      CommandTable table,
      Consumer<LongConsumer> rounds,
      LongSupplier leaderMillis,
      ReplicaProgress.Local progress) {
    this.node = node;
    this.log = log;
    this.rounds = rounds;
    this.leaderMillis = leaderMillis;
    this.progress = progress;
    this.commits = new CommitLimit(log, node);
    this.entries = new ReceivedEntries(table);
    this.grantedNanos = node.nanoTime(); // Ignores the grants for a replica that this one replaces.
  }

  /**
   * Follows the replicated settings. Called on the shard loop, within the entry that changes them.
   */
  public void configure(LeaseReads state) {
    commits.setHasLeases(state.hasLeases());
    mode = state.mode();
  }

  /** Whether this replica may get a lease in its current role. */
  public boolean isEnabled() {
    LocalReads now = mode;
    return now == LocalReads.REPLICAS || (now == LocalReads.LEADER && log.isLeader());
  }

  /** Starts or continues to renew a lease, if it may get one. */
  public void prepareForRead() {
    if (!readSinceRenewal && isEnabled()) {
      readSinceRenewal = true;
      if (!renewing) {
        node.startRenewals();
      }
    }
  }

  /** The read index for the reads that have arrived, if this leader has a lease. */
  public long leaderReadIndex() {
    Lease lease = asLeader;
    return lease != null
            && mode != LocalReads.OFF
            && log.isLeaderReady()
            && lease.isValid(node.clocks, log)
        ? log.committedIndex()
        : NO_LEASE;
  }

  /**
   * For the reads that have arrived, returns a view of all entries that may be committed but are
   * not applied here; null if this follower has no lease or does not know them. Called on the shard
   * loop.
   */
  public @Nullable FollowerView followerView(long appliedIndex) {
    LeaseGrant grant = validGrant();
    if (grant == null) {
      return null;
    }
    long maybeCommitted = Math.max(grant.floorIndex(), log.persistedIndex());
    PendingKeys pending = entries.pendingKeys(grant.request().lease().term(), appliedIndex);
    return Math.max(appliedIndex, pending.lastIndex()) < maybeCommitted
        ? null
        : new FollowerView(pending, Math.max(grant.horizonMillis(), pending.lastTimestampMillis()));
  }

  /** Whether it has a lease in either role. A read must check again when it runs. */
  public boolean hasLease() {
    return validGrant() != null || leaderReadIndex() != NO_LEASE;
  }

  private @Nullable LeaseGrant validGrant() {
    LeaseGrant grant = asFollower;
    return grant != null
            && mode == LocalReads.REPLICAS
            && grant.request().lease().isValid(node.clocks, log)
        ? grant
        : null;
  }

  // ------------------------------------------------------------------------------ home loop

  /** Asks for a new lease if the replica is being read, and returns whether it is. */
  boolean renew() {
    Lease lease = Lease.begin(node.clocks, log);
    if (lease.startNanos() - readNanos > IDLE_NANOS) {
      renewing = false;
    }
    if (readSinceRenewal) {
      renewing = true;
      readSinceRenewal = false;
      readNanos = lease.startNanos();
    }
    if (!renewing) {
      return false;
    }
    ShardLog.LeaderHint leader = log.leader();
    if (log.isLeader()) {
      renewAsLeader(lease);
    } else if (mode == LocalReads.REPLICAS && leader != null && progress.hasCaughtUp()) {
      progress.readBriefly();
      node.request(leader.node(), log.group(), lease);
    }
    return true;
  }

  private void renewAsLeader(Lease lease) {
    if (renewals < MAX_RENEWALS && mode != LocalReads.OFF) {
      renewals++;
      rounds.accept(index -> {
        renewals--;
        if (confirms(index, lease)) {
          asLeader = lease;
        }
      });
    }
  }

  private boolean confirms(long readIndex, Lease lease) {
    return readIndex != ReadIndexResponse.REJECTED && log.currentTerm() == lease.term();
  }

  /** Each grant confirms the term: this leader's own lease may end before the follower's would. */
  void onRequest(NodeId follower, LeaseRequest request, Consumer<LeaseGrant> responder) {
    Lease lease = request.lease();
    if (mode != LocalReads.REPLICAS
        || !(ReadPoint.take(log) instanceof ReadPoint.Point point)
        || point.term() != lease.term()) {
      return;
    }
    log.sendCommitsEagerly(follower);
    long floorIndex = commits.hold(follower, lease.term());
    if (floorIndex == CommitLimit.NONE) {
      return;
    }
    LeaseGrant grant =
        new LeaseGrant(request, floorIndex, leaderMillis.getAsLong() + HORIZON_MILLIS);
    if (new OriginTerm(follower, lease.term()).confirms(log.self(), point)) {
      responder.accept(grant);
    } else {
      rounds.accept(index -> {
        if (confirms(index, lease)) {
          responder.accept(grant);
        }
      });
    }
  }

  void onGrant(LeaseGrant grant) {
    long startNanos = grant.request().lease().startNanos();
    if (startNanos - grantedNanos > 0) {
      grantedNanos = startNanos;
      asFollower = grant;
    }
  }

  // ------------------------------------------------------------------------------ replication

  @Override
  public void elected(long term) {
    commits.elected(term);
  }

  @Override
  public long limitCommit(long term, long quorumIndex) {
    return commits.limit(term, quorumIndex);
  }

  @Override
  public boolean observesEntries() {
    return renewing;
  }

  @Override
  public void received(long leaderTerm, long index, ByteBuffer entry) {
    entries.add(leaderTerm, index, entry);
  }
}
