package io.flotilla.node.backup;

import io.flotilla.proto.admin.SlotRange;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.metadata.OwnedSlots;
import io.flotilla.proto.metadata.Shard;
import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.nodes.CutEffects;
import io.flotilla.proto.nodes.CutRequest;
import io.flotilla.proto.nodes.MakeCutResponse;
import io.flotilla.proto.text.ProtocolMessage;
import io.flotilla.statemachine.bytes.HashSlot;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A point-in-time snapshot of all shards.
 *
 * <pre>
 *   a replica of each shard   ── schedule ─────────────────────────── CHECK applied: state pinned ── count ─▶
 *   the leader of each shard  ────────── hold ─┐               ┌─ CHECK, then the held writes
 *                                              └─ all hold ────┘
 *                                                 ▲ snapshot time
 * </pre>
 *
 * <p><b>Why this is consistent.</b> No leader proposes a client write between its hold and its
 * CHECK, and at the snapshot time all leaders are holding. A write acknowledged before that time
 * precedes the CHECK in its shard's log, so it is in the snapshot. A write in the snapshot was
 * proposed before that time, so every write acknowledged before its client sent it is also in the
 * snapshot, on any shard. A CHECK in a different term than the hold proves nothing, because another
 * node may have been leader in between; the snapshot is then abandoned.
 *
 * <p><b>Transactions across shards.</b> The hold covers their steps too, so the snapshots have a
 * step only with all steps that preceded it. If a transaction's DECIDE is included, each of its
 * other shards has either applied the effects or still holds the locks, and in the second case the
 * home still has the commit record. The replicas replay those effects on the locked keys.
 *
 * <p>A follower is preferred as the replica, to keep the read load off the leader.
 */
final class ClusterSnapshot {
  /**
   * Maximum time that writes are held: a tenth of the delay that clients typically tolerate. A hold
   * normally lasts a few milliseconds.
   */
  private static final Duration MAX_HOLD = Duration.ofMillis(500);

  private static final Duration NO_HOLD = Duration.ZERO;

  /** Keep-alive interval: a tenth of the time after which a node discards an unused snapshot. */
  private static final Duration KEEP_ALIVE_INTERVAL = Duration.ofMinutes(1);

  private final MetadataState state;
  private final Set<String> failedNodes;
  private final BackupRpc nodes;
  private final ExecutorService executor;
  private final List<Part> parts = new ArrayList<>();
  private long snapshotMillis;
  private long lastKeepAliveMillis;

  /** One shard's part of the snapshot. */
  static final class Part {
    final Shard shard;
    final Node leader;
    final Node exporter;
    final CutRequest request;
    volatile CutCount count = CutCount.getDefaultInstance();
    private long term;
    volatile long index;

    Part(Shard shard, Node leader, Node exporter, CutRequest request) {
      this.shard = shard;
      this.leader = leader;
      this.exporter = exporter;
      this.request = request;
    }
  }

  /**
   * Prepares a snapshot without taking it.
   *
   * @param leaders returns the ID of a shard's last known leader, or null if there is none
   * @param attempt starts at 0; each attempt selects different replicas if possible
   * @param failedNodes the IDs of the followers to avoid, to which this attempt adds; thread-safe
   * @throws IOException if a shard has no leader
   */
  ClusterSnapshot(
      MetadataState state,
      Function<Shard, @Nullable String> leaders,
      long snapshotId,
      int attempt,
      Set<String> failedNodes,
      KeySelection selection,
      BackupRpc nodes,
      ExecutorService executor)
      throws IOException {
    this.state = state;
    this.failedNodes = failedNodes;
    this.nodes = nodes;
    this.executor = executor;
    for (Shard shard : state.getShardsList()) {
      Node leader = node(leaders.apply(shard));
      if (leader == null) {
        throw new IOException("shard " + shard.getNumber() + " has no leader");
      }
      CutRequest request =
          CutRequest.newBuilder()
              .setGroupId(shard.getGroupId())
              .setCutId(snapshotId)
              .addAllSlots(selection.slots())
              .setKeepsExpired(selection.keepsExpired())
              .setForValkey(selection.forValkey())
              .build();
      parts.add(new Part(shard, leader, exporter(shard, leader, attempt), request));
    }
  }

  private @Nullable Node node(@Nullable String id) {
    return state.getNodesList().stream().filter(n -> n.getId().equals(id)).findFirst().orElse(null);
  }

  private Node exporter(Shard shard, Node leader, int attempt) {
    List<Node> followers = new ArrayList<>();
    for (String replica : shard.getReplicasList()) {
      Node node = node(replica);
      if (node != null && !node.equals(leader) && !failedNodes.contains(replica)) {
        followers.add(node);
      }
    }
    // Later attempts also try the leader, since all of its followers may be lagging.
    int candidates = followers.size() + (attempt > followers.size() ? 1 : 0);
    int choice = candidates == 0 ? 0 : (shard.getNumber() + attempt) % candidates;
    return choice < followers.size() ? followers.get(choice) : leader;
  }

  List<Part> parts() {
    return parts;
  }

  /** Returns the snapshot time in Unix milliseconds, by this node's clock. */
  long snapshotMillis() {
    return snapshotMillis;
  }

  /** An operation on one shard's part. */
  private interface PartTask {
    void run(Part part) throws IOException;
  }

  /** Runs the task on all parts in parallel; the first failure cancels the rest. */
  private void forEachPart(PartTask task) throws IOException {
    ExecutorCompletionService<Boolean> completions = new ExecutorCompletionService<>(executor);
    List<Future<Boolean>> futures = new ArrayList<>();
    for (Part part : parts) {
      futures.add(
          completions.submit(() -> {
            try {
              task.run(part);
              return true;
            } catch (IOException e) {
              throw new IOException("shard " + part.shard.getNumber() + ": " + e.getMessage(), e);
            }
          }));
    }
    try {
      for (int i = 0; i < futures.size(); i++) {
        boolean unused = completions.take().get();
      }
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException known
          ? known
          : new IOException(String.valueOf(e.getCause()), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    } finally {
      futures.forEach(future -> future.cancel(true));
    }
  }

  /** With many shards, rotation alone selects a dead node for some shard in every attempt. */
  private void schedule(Part part) throws IOException {
    try {
      nodes.schedule(part.exporter, part.request);
    } catch (IOException e) {
      boolean busy = ProtocolMessage.SNAPSHOT_IN_PROGRESS.isIn(e.getMessage());
      if (!busy && !Thread.currentThread().isInterrupted()) {
        failedNodes.add(part.exporter.getId());
      }
      throw e;
    }
  }

  /**
   * Takes the snapshot.
   *
   * @throws IOException if a participating node fails; no writes remain held
   */
  void take(LongSupplier wallMillis) throws IOException {
    forEachPart(this::schedule);
    commitChecks(wallMillis);
  }

  /** Commits the CHECK entries that define the point in time, without a snapshot of the keys. */
  void commitChecks(LongSupplier wallMillis) throws IOException {
    // Warm-up: the first call to a node opens the connection, which takes longer than a hold
    // should.
    forEachPart(part -> part.term = nodes.hold(part.leader, part.request, NO_HOLD));
    try {
      forEachPart(part -> part.term = nodes.hold(part.leader, part.request, MAX_HOLD));
    } catch (IOException e) {
      releaseHolds();
      throw e;
    }
    snapshotMillis = wallMillis.getAsLong();
    lastKeepAliveMillis = snapshotMillis;
    forEachPart(part -> {
      MakeCutResponse response = nodes.take(part.leader, part.request);
      if (response.getTerm() != part.term) {
        throw new IOException("the leader changed during the snapshot");
      }
      part.index = response.getIndex();
    });
  }

  private void releaseHolds() {
    try {
      forEachPart(part -> nodes.hold(part.leader, part.request, NO_HOLD));
    } catch (IOException e) {
      return; // A leader that misses the release ends its hold automatically soon after.
    }
  }

  /**
   * Has each exporting replica read and count its snapshot; {@link Part#count} shows the progress.
   *
   * @throws IOException if a count fails, or if a slot is in no shard's snapshot or in two
   */
  void count() throws IOException {
    forEachPart(this::relayEffects);
    forEachPart(part -> nodes.count(part.exporter, part.request, count -> part.count = count));
    BitSet seen = new BitSet(HashSlot.COUNT);
    for (Part part : parts) {
      if (!part.count.getDone()) {
        throw new IOException(
            "shard " + part.shard.getNumber() + ": counting the snapshot's keys did not complete");
      }
      for (SlotRange range : part.count.getOwnedList()) {
        int duplicate = seen.nextSetBit(range.getFirst());
        if (duplicate >= 0 && duplicate <= range.getLast()) {
          throw new IOException("slot " + duplicate + " was migrating between shards");
        }
        seen.set(range.getFirst(), range.getLast() + 1);
      }
    }
    for (OwnedSlots owned : state.getSlotsList()) {
      int missing = seen.nextClearBit(owned.getRange().getFirst());
      if (missing <= owned.getRange().getLast()) {
        throw new IOException("slot " + missing + " was migrating between shards");
      }
    }
  }

  /** Passes the effects in a home's commit records to the replicas that export their shards. */
  private void relayEffects(Part home) throws IOException {
    try {
      nodes.readEffects(
          home.exporter, home.request, effects -> parts.forEach(part -> addEffects(part, effects)));
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  private void addEffects(Part part, CutEffects all) {
    List<CutEffects.Chunk> own =
        all.getChunksList().stream()
            .filter(chunk -> chunk.getShardId().equals(part.shard.getId()))
            .toList();
    if (own.isEmpty()) {
      return;
    }
    try {
      nodes.addEffects(
          part.exporter, part.request, CutEffects.newBuilder().addAllChunks(own).build());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Sends keep-alives if due. Shards are exported one at a time, possibly for hours, so the
   * remaining snapshots must not expire. An unreachable node causes a failure only when its shard
   * is exported.
   */
  void maybeSendKeepAlives(long nowMillis) {
    if (Math.abs(nowMillis - lastKeepAliveMillis) < KEEP_ALIVE_INTERVAL.toMillis()) {
      return;
    }
    lastKeepAliveMillis = nowMillis;
    for (Part part : parts) {
      Object unused =
          executor.submit(() -> {
            nodes.keepAlive(part.exporter, part.request);
            return true;
          });
    }
  }

  /** Releases the snapshot on all nodes. */
  void release() {
    parts.forEach(part -> {
      Object unused = executor.submit(() -> nodes.release(part.exporter, part.request));
    });
  }
}
