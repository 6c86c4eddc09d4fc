package io.flotilla.node.rollback;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.DataDirectory;
import io.flotilla.node.peer.FrameKind;
import io.flotilla.node.peer.LinkStatus;
import io.flotilla.node.peer.PeerMesh;
import io.flotilla.node.raft.RaftHost;
import io.flotilla.proto.history.Generation;
import io.flotilla.proto.history.HistoryReport;
import io.flotilla.proto.identity.HeldGroup;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps the {@link DirectoryHistory} up to date and exchanges it with the peers
 * (docs/decisions/0034-peers-witness-directories.md). Runs on its own thread, because it waits for
 * the disk.
 */
public final class RollbackDetector implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(RollbackDetector.class);

  /** The age of the history under writes. An idle node does not write it. */
  private static final Duration PERIOD = Duration.ofMillis(500);

  /** How long a peer that neither responds nor refuses the connection delays the startup. */
  private static final Duration HANDSHAKE_WAIT = Duration.ofSeconds(2);

  private static final Duration HANDSHAKE_POLL = Duration.ofMillis(5);

  /** How long a hung disk delays each step of the shutdown. */
  private static final Duration SAVE_WAIT = Duration.ofSeconds(10);

  private final DataDirectory directory;
  private final DirectoryHistory history;
  private final PeerMesh mesh;
  private final Map<NodeId, Map<String, Long>> acknowledged = new ConcurrentHashMap<>();
  private final ScheduledExecutorService executor =
      Executors.newSingleThreadScheduledExecutor(
          Thread.ofPlatform().daemon().name("flotilla-history").factory());
  private boolean failing;

  /** Starts receiving the peers' histories. */
  public RollbackDetector(DataDirectory directory, DirectoryHistory history, PeerMesh mesh) {
    this.directory = directory;
    this.history = history;
    this.mesh = mesh;
    mesh.handle(FrameKind.HISTORY, (from, body, responder) -> receive(from, body));
  }

  private void receive(NodeId from, ByteBuffer body) {
    try {
      HistoryReport report = HistoryReport.parseFrom(body);
      if (mesh.link(from) != null) {
        history.observe(from, report.getRunsList());
        acknowledged.put(from, report.getAcknowledgedMap());
      }
    } catch (InvalidProtocolBufferException e) {
      log.warn("ignoring a malformed history report: peer={}", from.brief(), e);
    }
  }

  /**
   * Waits until a handshake with each of these nodes has ended or failed. A quorum is not enough:
   * the remaining node may be the only one that has seen a later generation.
   */
  public void awaitHandshakes(List<Node> nodes) throws InterruptedException {
    Set<NodeId> pending = new HashSet<>();
    nodes.forEach(node -> pending.add(new NodeId(node.getId())));
    pending.remove(directory.nodeId());
    long deadline = System.nanoTime() + HANDSHAKE_WAIT.toNanos();
    while (!pending.isEmpty() && !history.isRejected() && System.nanoTime() - deadline < 0) {
      Thread.sleep(HANDSHAKE_POLL);
      mesh.links().stream()
          .filter(link -> link.state() != LinkStatus.State.CONNECTING)
          .map(LinkStatus::node)
          .forEach(pending::remove);
    }
  }

  /** Waits while the node is suspended. Returns false if it must stop first. */
  public boolean awaitResumption(BooleanSupplier stopRequested) throws InterruptedException {
    while (history.isSuspended()) {
      await(executor.submit(history::save));
      if (stopRequested.getAsBoolean()) {
        return false;
      }
      Thread.sleep(PERIOD);
    }
    return true;
  }

  /**
   * Checks the replicas' logs and starts recording their progress.
   *
   * @return records it a last time; close it before the Raft host
   */
  public AutoCloseable watch(RaftHost raft) {
    Map<GroupId, HeldGroup.State> voters = directory.groups();
    voters.values().removeIf(state -> state != HeldGroup.State.STATE_HELD);
    ReplicaHistory replicas = new ReplicaHistory(history, voters.keySet(), raft::status);
    Runnable update = () -> update(replicas, raft.groups());
    Future<?> updates =
        executor.scheduleWithFixedDelay(update, 0, PERIOD.toMillis(), TimeUnit.MILLISECONDS);
    return () -> {
      updates.cancel(false);
      await(executor.submit(update));
    };
  }

  private void update(ReplicaHistory replicas, Set<GroupId> groups) {
    try {
      acknowledged.values().forEach(replicas::requireEntries);
      Map<NodeId, Map<String, Long>> ofFollowers = replicas.record(groups);
      List<Generation> runs = history.save();
      if (!history.isRejected()) {
        for (LinkStatus link : mesh.links()) {
          if (link.state() == LinkStatus.State.UP) {
            send(link.node(), runs, ofFollowers.getOrDefault(link.node(), Map.of()));
          }
        }
      }
      failing = false;
    } catch (IOException | RuntimeException e) {
      if (!failing) {
        log.warn(
            "cannot record the history by which a rolled-back data directory is detected, retrying",
            e);
      }
      failing = true;
    }
  }

  private void send(NodeId peer, List<Generation> runs, Map<String, Long> indexes) {
    HistoryReport report =
        HistoryReport.newBuilder().addAllRuns(runs).putAllAcknowledged(indexes).build();
    mesh.send(peer, FrameKind.HISTORY, report.toByteArray());
  }

  private static void await(Future<?> save) {
    try {
      save.get(SAVE_WAIT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException e) {
      log.warn("cannot record the history of the data directory, continuing shutdown", e);
    }
  }

  /** Persists a rejection, so that it holds when the peer that caused it is down. */
  @Override
  public void close() {
    if (history.isRejected() || history.isSuspended()) {
      await(executor.submit(history::save));
    }
    executor.shutdownNow();
  }
}
