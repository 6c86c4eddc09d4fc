package io.flotilla.node.transactions;

import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.peer.PeerCalls;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.ListingStamp;
import io.flotilla.statemachine.transactions.StampedParts;
import io.flotilla.statemachine.transactions.Stamping;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Keeps this node's listings and searches from showing part of a transaction across shards
 * (docs/decisions/0054-whole-listings.md).
 *
 * <p>An attempt reads the shards and checks their stamps. If that fails, the next one first pauses
 * the commits of all nodes, for a lease that grows with each failure. Later listings of the same
 * subject start with the pause, until one meets no locks. Thread-safe.
 */
public final class Listings {
  /** The subject of KEYS, DBSIZE and RANDOMKEY. That of a search is the ID of its index. */
  public static final long ALL_KEYS = -1;

  /** The error if no attempt has succeeded by the deadline. */
  public static final Reply.Error NOT_WHOLE =
      new Reply.Error("TRYAGAIN a request across shards or a slot move did not finish in time");

  /** Several log rounds of a busy cluster. Only a slow query or a failed node uses it up. */
  private static final long MIN_LEASE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /** Far below the default deadline of the writes that wait. */
  private static final long MAX_LEASE_NANOS = 16 * MIN_LEASE_NANOS;

  /** More than a cluster has indexes. */
  private static final int MAX_SUBJECTS = 2048;

  private final Supplier<ClusterView> views;
  private final LongSupplier nanoTime;
  private final CommitPauses pauses;

  /** What the last listing of a subject has needed. */
  private record Contention(long leaseNanos, Set<ShardId> otherShards) {
    static final Contention NONE = new Contention(0, Set.of());
  }

  /** The subjects whose listings need a pause. Guarded by this object. */
  private final SequencedMap<Long, Contention> contended = new LinkedHashMap<>();

  /** An index that each shard has applied. The map is never modified. */
  private volatile Map<ShardId, Long> knownIndexes = Map.of();

  /** Creates an instance that pauses nothing until it has a gate and peers. */
  public Listings(NodeId self, Supplier<ClusterView> views, LongSupplier nanoTime) {
    this.views = views;
    this.nanoTime = nanoTime;
    this.pauses = new CommitPauses(self);
  }

  /** Sets the gate of this node's coordinator. */
  public void setGate(CommitGate gate) {
    pauses.setGate(gate);
  }

  /** Starts exchanging pauses with the other nodes. */
  public void connect(PeerCalls incoming, PeerCalls outgoing) {
    pauses.connect(incoming, outgoing);
  }

  /** Whether all nodes provide stamps. */
  public boolean isAvailable() {
    return views.get().featureLevel() >= FeatureLevel.WHOLE_LISTINGS;
  }

  /** Starts a listing. */
  public synchronized Listing begin(long subject) {
    return new Listing(subject, contended.getOrDefault(subject, Contention.NONE));
  }

  private synchronized void remember(long subject, Contention contention) {
    if (contention.leaseNanos == 0) {
      contended.remove(subject);
    } else {
      contended.putLast(subject, contention);
    }
    if (contended.size() > MAX_SUBJECTS) {
      contended.pollFirstEntry();
    }
  }

  private synchronized void addKnownIndexes(Map<ShardId, Long> indexes) {
    Map<ShardId, Long> known = new HashMap<>(knownIndexes);
    known.keySet().removeIf(views.get()::wasRemoved);
    known.putAll(indexes);
    knownIndexes = known;
  }

  /** The attempts of one listing. Used by one thread at a time. */
  public final class Listing implements AutoCloseable {
    private final long subject;
    private final Set<ShardId> otherShards;

    /** 0 for an attempt without a pause. */
    private long leaseNanos;

    private int failures;
    private boolean isAttemptOpen;
    private long beginNanos;
    private CommitPauses.Pause pause = CommitPauses.Pause.NONE;
    private StampedParts parts = new StampedParts(Map.of());

    private Listing(long subject, Contention contention) {
      this.subject = subject;
      this.leaseNanos = contention.leaseNanos;
      this.otherShards = new TreeSet<>(contention.otherShards);
    }

    /** Starts an attempt, which reads the shards when the result completes. That never fails. */
    public CompletableFuture<?> beginAttempt() {
      resume();
      isAttemptOpen = true;
      beginNanos = nanoTime.getAsLong();
      parts = new StampedParts(knownIndexes);
      if (leaseNanos > 0) {
        pause = pauses.begin(views.get().nodes().keySet(), leaseNanos);
      }
      return pause.quiet();
    }

    /** How the shards must read in this attempt. */
    public Stamping stamping() {
      return leaseNanos == 0 ? Stamping.AFTER_LOCKS : Stamping.AT_ONCE;
    }

    /** The shards whose stamps it needs although it does not list their keys. */
    public Set<ShardId> otherShards() {
      return otherShards;
    }

    /** Adds the stamp of a part. */
    public void add(ShardId shard, ListingStamp stamp) {
      parts.add(shard, stamp);
    }

    /** Ends the attempt, and returns whether its parts may be shown. */
    public boolean endAttempt() {
      resume();
      isAttemptOpen = false;
      boolean isWhole = (leaseNanos == 0 && parts.size() < 2) || parts.isWhole();
      if (!isWhole) {
        failures++;
        // An attempt without a pause also names shards for dependencies that are merely old.
        otherShards.addAll(leaseNanos == 0 ? Set.of() : parts.missingShards());
        leaseNanos = Math.clamp(4 * leaseNanos, MIN_LEASE_NANOS, MAX_LEASE_NANOS);
      } else if (!parts.hasHolders()) {
        leaseNanos = 0;
      } else if (leaseNanos > MIN_LEASE_NANOS
          && nanoTime.getAsLong() - beginNanos < leaseNanos / 4) {
        leaseNanos /= 2;
      }
      remember(subject, new Contention(leaseNanos, Set.copyOf(otherShards)));
      addKnownIndexes(parts.indexes());
      return isWhole;
    }

    /** The time to wait before the next attempt, so that writes continue meanwhile. */
    public long backoffNanos() {
      return failures < 2 ? 0 : leaseNanos / 16;
    }

    /** After an error, such as that of a shard without a quorum, later listings pause nothing. */
    @Override
    public void close() {
      resume();
      if (isAttemptOpen) {
        remember(subject, Contention.NONE);
      }
    }

    /** Ends the pause of the current attempt. */
    public void resume() {
      pause.resume().run();
      pause = CommitPauses.Pause.NONE;
    }
  }
}
