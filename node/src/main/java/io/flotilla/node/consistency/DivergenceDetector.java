package io.flotilla.node.consistency;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.node.consistency.DigestComparison.Outcome;
import io.flotilla.node.consistency.DigestComparison.VersionedDigest;
import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.node.rpc.ConsistencyCheckHandler;
import io.flotilla.node.rpc.GrpcNodeClient;
import io.flotilla.node.rpc.NodeRpcClient;
import io.flotilla.node.rpc.RpcErrors;
import io.flotilla.node.rpc.StatusHandler;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.DoubtRequest;
import io.flotilla.proto.nodes.DoubtResponse;
import io.flotilla.statemachine.ids.NodeId;
import io.grpc.StatusRuntimeException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects replicas whose state differs from the others (docs/architecture.md#determinism).
 *
 * <pre>
 *   leader    CHECK ══ log ══▶ each replica digests ──▶ collect digests ──▶ agree: count
 *                                                             │ differ: alert
 *                                                    immediate second CHECK
 *                                                             │ the same replica differs from a majority again
 *   replica   suspected ──▶ queries the other voters ──▶ confirms the majority ──▶ quorums survive ──▶ stops
 * </pre>
 *
 * <p>A false stop is worse than a missed one, so anything uncertain only raises an alert. The
 * leader decides nothing; it only asks the suspected replica to check. The replica stops only if it
 * has itself received one identical, different digest from a strict majority of all voters ({@link
 * DigestComparison}) for the same CHECK and index, the voters did not change, its state was not
 * replaced in the meantime, and every group on its node keeps a live quorum. The two CHECKs
 * separate persistent divergence from transient cases: state repaired by a snapshot, or a bit flip
 * during a read.
 *
 * <p>A missing response never counts as disagreement. Calls block and run on virtual threads.
 */
public final class DivergenceDetector {
  private static final Logger log = LoggerFactory.getLogger(DivergenceDetector.class);

  /** How long a CHECK entry may take to be applied on its leader: several elections. */
  private static final Duration COMMIT_TIMEOUT = Duration.ofSeconds(15);

  /** How long a replica may take for a digest: a minute per GiB of heap, and at least five. */
  private static final Duration DIGEST_TIMEOUT =
      Duration.ofMinutes(Math.max(5, HeapPlan.ofProcess().heapBytes() >> 30));

  /** How long a suspected replica waits for the digests that the others have already computed. */
  private static final Duration SUSPECT_TIMEOUT = Duration.ofSeconds(30);

  /** The replica's own digest is either available immediately or gone. */
  private static final Duration OWN_TIMEOUT = Duration.ofMillis(100);

  /** The detector's view of this node, implemented by the wiring. */
  public interface Host {
    /** Returns the shards, by number, that this node leads and that are not computing a digest. */
    SortedMap<Integer, GroupId> checkable();

    /** Returns a group's voters as known to its local replica, or null if there is no replica. */
    @Nullable Voters voters(GroupId group);

    /**
     * Returns the reason why this node must not stop now regardless of its state, or null if it may
     * stop.
     */
    @Nullable String stopBlocker();

    /**
     * Stops this node, which retains its data but never serves it again.
     *
     * @param correctReplicas replicas that may lead the group instead
     */
    void stop(GroupId group, Set<NodeId> correctReplicas, String reason);
  }

  private final StatusHandler node;
  private final ConsistencyCheckHandler checks;
  private final Host host;
  private final GrpcNodeClient nodeClient;
  private final ExecutorService executor;
  private final ReplicaDigests digests;
  private final SecureRandom random = new SecureRandom();
  private final Map<GroupId, ConsistencyCheckStats> counts = new ConcurrentHashMap<>();
  private final AtomicBoolean checking = new AtomicBoolean();
  private volatile @Nullable ClusterContext joined;

  public DivergenceDetector(
      StatusHandler node,
      ConsistencyCheckHandler checks,
      Host host,
      GrpcNodeClient nodeClient,
      ExecutorService executor) {
    this.node = node;
    this.checks = checks;
    this.host = host;
    this.nodeClient = nodeClient;
    this.executor = executor;
    this.digests = new ReplicaDigests(nodeClient, executor);
  }

  /**
   * Called once the node belongs to a cluster. Schedules periodic checks of the shards it leads.
   * The first check runs at a random time in the second half of the first period, so that nodes
   * started together do not check together.
   *
   * @param period zero disables the checks
   */
  public void joined(ClusterContext cluster, Duration period, ScheduledExecutorService scheduler) {
    joined = cluster;
    if (!period.isZero()) {
      long half = period.toMillis() / 2;
      ScheduledFuture<?> unused =
          scheduler.scheduleAtFixedRate(
              () -> executor.execute(this::checkAll),
              half + random.nextLong(half),
              period.toMillis(),
              TimeUnit.MILLISECONDS);
    }
  }

  /** Returns the outcomes of the checks that this node ran on a shard's group. */
  public ConsistencyCheckStats counts(GroupId group) {
    return counts.computeIfAbsent(group, g -> new ConsistencyCheckStats());
  }

  // Leader side

  /**
   * Checks each shard that this node leads, one at a time. Does nothing if a run is in progress.
   */
  public void checkAll() {
    if (!checking.compareAndSet(false, true)) {
      return;
    }
    try {
      for (Map.Entry<Integer, GroupId> shard : host.checkable().entrySet()) {
        check(shard.getKey(), shard.getValue());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // The node is shutting down.
    } catch (RuntimeException e) {
      log.warn(
          "cannot complete the comparison of replica digests, retrying at the next"
              + " consistency check",
          e);
    } finally {
      checking.set(false);
    }
  }

  private void check(int shard, GroupId group) throws InterruptedException {
    CheckRound first = runCheck(shard, group);
    Set<NodeId> outvoted = new TreeSet<>(first == null ? Set.of() : first.comparison.outvoted());
    if (outvoted.isEmpty()) {
      return;
    }
    CheckRound again = runCheck(shard, group);
    if (again == null) {
      return;
    }
    outvoted.retainAll(again.comparison.outvoted());
    for (NodeId each : outvoted) {
      notifySuspect(group, each, again);
    }
  }

  /** One CHECK and the digests that its replicas reported. */
  private record CheckRound(long checkId, long index, DigestComparison comparison) {}

  private @Nullable CheckRound runCheck(int shard, GroupId group) throws InterruptedException {
    Voters voters = host.voters(group);
    long checkId = random.nextLong(1, Long.MAX_VALUE);
    LogPosition at;
    try {
      at = checks.check(group, checkId, COMMIT_TIMEOUT);
    } catch (AdminException e) {
      log.debug(
          "CHECK was not committed: shard={} group={} cause={}", shard, group, e.getMessage());
      return null;
    }
    if (voters == null) {
      return null;
    }
    List<ReplicaDigests.Response> responses =
        digests.query(nodes(voters.current()), group, checkId, at.index(), DIGEST_TIMEOUT);
    DigestComparison comparison = new DigestComparison(voters, digestsByNode(responses));
    Outcome outcome = comparison.outcome();
    counts(group).count(outcome, at.index(), System.currentTimeMillis());
    if (outcome == Outcome.DISAGREED) {
      log.error(
          "replicas disagree at index {}, so their data differs: shard={} group={}"
              + " digests=[{}] differingFromMajority={}. See"
              + " docs/troubleshooting.md#replicas-diverge",
          at.index(),
          shard,
          group,
          describe(responses),
          comparison.outvoted().isEmpty() ? "undetermined" : comparison.outvoted());
    } else {
      log.debug(
          "shard {}, group {}: CHECK at index {}: {}: {}",
          shard,
          group,
          at.index(),
          outcome,
          describe(responses));
    }
    return new CheckRound(checkId, at.index(), comparison);
  }

  private void notifySuspect(GroupId group, NodeId replica, CheckRound round) {
    if (replica.hex().equals(self())) {
      onSuspected(group, round.checkId, round.index);
      return;
    }
    for (Node suspect : nodes(Set.of(replica))) {
      try {
        DoubtResponse unused =
            nodeClient
                .request(NodeRpcClient.admin(suspect), SUSPECT_TIMEOUT)
                .doubt(
                    DoubtRequest.newBuilder()
                        .setGroupId(group.toString())
                        .setCheckId(round.checkId)
                        .setIndex(round.index)
                        .build());
      } catch (StatusRuntimeException e) {
        log.error(
            "cannot notify a node that its replica's data differs from the majority's; it"
                + " keeps running until a later consistency check reaches it: group={} node={}"
                + " cause={}",
            group,
            suspect.getName(),
            RpcErrors.describe(e.getStatus()));
      }
    }
  }

  // Suspected replica side

  /** Handles a report that this node's replica is outvoted at this CHECK; returns immediately. */
  public void onSuspected(GroupId group, long checkId, long index) {
    executor.execute(() -> {
      try {
        verifyOwnReplica(group, checkId, index);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt(); // The node is shutting down.
      } catch (RuntimeException e) {
        log.error(
            "cannot verify a report that this replica's data differs from the majority's;"
                + " the node keeps running: group={} index={}. Run `flotilla verify`",
            group,
            index,
            e);
      }
    });
  }

  /** Checks whether this node's replica is outvoted at this CHECK, and stops the node if so. */
  public void verifyOwnReplica(GroupId group, long checkId, long index)
      throws InterruptedException {
    NodeId self = new NodeId(self());
    Voters voters = host.voters(group);
    if (voters == null) {
      return;
    }
    Set<NodeId> others = new TreeSet<>(voters.current());
    others.remove(self);
    List<ReplicaDigests.Response> responses =
        digests.query(nodes(others), group, checkId, index, SUSPECT_TIMEOUT);
    ConsistencyCheckHandler.Digest own;
    try {
      // Read after the others' digests: if the state was replaced in the meantime, there is no
      // digest.
      own = checks.digest(group, checkId, index, OWN_TIMEOUT);
    } catch (AdminException e) {
      log.warn(
          "cannot verify a report that this replica's data differs from the majority's,"
              + " because it has no digest for that index; the node keeps running: group={}"
              + " index={} cause={}. Run `flotilla verify`",
          group,
          index,
          e.getMessage());
      return;
    }
    Map<NodeId, VersionedDigest> digestsByNode = digestsByNode(responses);
    digestsByNode.put(self, new VersionedDigest(own.hex(), node.identity().getVersion()));
    DigestComparison comparison = new DigestComparison(voters, digestsByNode);
    String summary =
        "group "
            + group
            + ": at index "
            + index
            + " this replica's digest is "
            + own.hex()
            + ", the others: "
            + describe(responses);
    String stopBlocker;
    if (own.index() != index) {
      stopBlocker = "its own digest is for index " + own.index();
    } else if (!voters.equals(host.voters(group))) {
      stopBlocker = "a membership change is in progress";
    } else if (!comparison.isOutvoted(self)) {
      stopBlocker = "no strict majority agrees on a different digest";
    } else {
      stopBlocker = host.stopBlocker();
    }
    if (stopBlocker != null) {
      log.error(
          "this replica's data may differ from the majority's, but the node keeps running"
              + " because {}: group={} index={} digest={} otherDigests=[{}]. See"
              + " docs/troubleshooting.md#replicas-diverge",
          stopBlocker,
          group,
          index,
          own.hex(),
          describe(responses));
      return;
    }
    log.error(
        "this replica's data diverged from the majority's, stopping the node and keeping its"
            + " files: group={} index={} digest={} otherDigests=[{}]. Replace the node; see"
            + " docs/troubleshooting.md#replicas-diverge",
        group,
        index,
        own.hex(),
        describe(responses));
    host.stop(group, comparison.opposingMajority(self), summary);
  }

  private String self() {
    return node.identity().getNodeId();
  }

  /** Returns the nodes that the metadata knows; the others count as not responding. */
  private List<Node> nodes(Set<NodeId> ids) {
    ClusterContext cluster = joined;
    List<Node> known = new ArrayList<>();
    if (cluster != null) {
      MetadataState state = cluster.state().get();
      for (NodeId id : new TreeSet<>(ids)) {
        state.getNodesList().stream().filter(n -> n.getId().equals(id.hex())).forEach(known::add);
      }
    }
    return known;
  }

  private static Map<NodeId, VersionedDigest> digestsByNode(
      List<ReplicaDigests.Response> responses) {
    Map<NodeId, VersionedDigest> digestsByNode = new HashMap<>();
    for (ReplicaDigests.Response response : responses) {
      if (!response.digest().isEmpty()) {
        digestsByNode.put(
            new NodeId(response.nodeId()),
            new VersionedDigest(response.digest(), response.version()));
      }
    }
    return digestsByNode;
  }

  private static String describe(List<ReplicaDigests.Response> responses) {
    return responses.stream()
        .map(
            a -> a.nodeName() + " " + (a.digest().isEmpty() ? "unknown: " + a.error() : a.digest()))
        .collect(Collectors.joining(", "));
  }
}
