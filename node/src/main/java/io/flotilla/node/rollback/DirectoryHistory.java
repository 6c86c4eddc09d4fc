package io.flotilla.node.rollback;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.KnownCommits;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.metadata.HistoryFile;
import io.flotilla.node.peer.HistoryCheck;
import io.flotilla.proto.history.Generation;
import io.flotilla.proto.history.GroupProgress;
import io.flotilla.proto.history.StoredHistory;
import io.flotilla.proto.metadata.Node;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The generations that this node's data directory has passed through, the latest one seen of each
 * peer, and the entries known to be committed.
 *
 * <p>Invariant: a generation is durable before a peer receives it. A peer that has seen a
 * generation that is not in this history therefore proves a rollback, whatever crashes preceded it.
 * A version that does not know the file leaves it unchanged and announces nothing, which keeps the
 * invariant.
 *
 * <p>A node of a copy of the cluster has the same evidence, because it has seen this directory's
 * copy run. {@link #verify} tells the two apart (docs/decisions/0034-peers-witness-directories.md).
 *
 * <p>Thread-safe. Only {@link #save} blocks, and it holds no lock that another method needs.
 */
public final class DirectoryHistory implements HistoryCheck, KnownCommits {
  private static final Logger log = LoggerFactory.getLogger(DirectoryHistory.class);

  /** Keeps a report near one kilobyte. A peer that has missed more runs proves nothing. */
  static final int MAX_RUNS = 64;

  /** Keeps a handshake frame within the kilobyte that every version accepts. */
  private static final int MAX_RECENT_RUNS = 16;

  static final String SUSPENSION =
      "a node at an unexpected address has seen a later state of this data directory; waiting for"
          + " the other members to show that it belongs to a copy; see"
          + " docs/troubleshooting.md#a-copy-of-the-cluster-is-running";

  private final Path directory;
  private final Consumer<String> onRejected;
  private final Generation firstOfRun;
  private final Object fileLock = new Object();
  private final Supplier<List<Node>> otherMembers;
  private final RefusedCopies copies;
  private final MovedPeers moved;

  /** Whether this process has the address of the previous one, as far as that is known. */
  private final boolean keptAddress;

  /** The address hash of each peer that has agreed with this history. Guarded by this. */
  private final Map<String, Integer> agreeing = new HashMap<>();

  /** Replaced under this object's monitor. */
  private volatile StoredHistory current;

  /** What this process has made durable. Guarded by {@link #fileLock}. */
  private @Nullable StoredHistory saved;

  /**
   * Reads the directory's history, and changes no file.
   *
   * @param addressHash of the advertised peer address; 0 for a node that cannot be suspended
   * @param onRejected called once with the reason if the node must stop; must not block
   */
  public DirectoryHistory(
      Path directory,
      String clusterId,
      int addressHash,
      Supplier<List<Node>> otherMembers,
      RefusedCopies copies,
      Consumer<String> onRejected)
      throws IOException {
    this.directory = directory;
    this.onRejected = onRejected;
    this.otherMembers = otherMembers;
    this.copies = copies;
    this.moved = new MovedPeers(copies);
    StoredHistory stored = HistoryFile.read(directory);
    StoredHistory.Builder history = StoredHistory.newBuilder().setClusterId(clusterId);
    if (stored == null) {
      log.warn(
          "the history of the data directory is damaged, starting a new one; an earlier rollback"
              + " cannot be detected: file={}",
          directory.resolve(HistoryFile.NAME));
      // The time exceeds every earlier run number, so the peers' generations precede this history.
      history.addRuns(Generation.newBuilder().setRun(System.currentTimeMillis()));
    } else if (stored.getClusterId().equals(clusterId)) {
      history.mergeFrom(stored);
    }
    current = history.build();
    Generation last = last(history.getRunsList());
    keptAddress =
        addressHash != 0 && (last.getAddressHash() == 0 || last.getAddressHash() == addressHash);
    firstOfRun =
        Generation.newBuilder()
            .setRun(last.getRun() + 1)
            .setAddressHash(addressHash)
            .setRunId(new SecureRandom().nextLong())
            .build();
  }

  private static Generation last(List<Generation> runs) {
    return runs.isEmpty() ? Generation.getDefaultInstance() : runs.getLast();
  }

  /** Whether a directory with these runs has passed through the generation, as far as they show. */
  private static boolean includes(List<Generation> runs, Generation seen) {
    long oldest = runs.isEmpty() ? 1 : runs.getFirst().getRun();
    return seen.getRun() < oldest
        || runs.stream()
            .anyMatch(run -> run.getRunId() == seen.getRunId() && run.getStep() >= seen.getStep());
  }

  @Override
  public Generation lastSeen(NodeId peer) {
    return current.getPeersOrDefault(peer.hex(), Generation.getDefaultInstance());
  }

  @Override
  public List<Generation> recentRuns() {
    List<Generation> runs = new ArrayList<>(current.getRunsList());
    runs.removeIf(run -> run.getRun() == firstOfRun.getRun());
    // Covers every step, because a later report may reach the peer first on another connection.
    runs.add(firstOfRun.toBuilder().setStep(Long.MAX_VALUE).build());
    return runs.subList(Math.max(0, runs.size() - MAX_RECENT_RUNS), runs.size());
  }

  /** Whether a process with these runs lacks a state that this node has seen of the peer. */
  boolean isCopy(NodeId peer, List<Generation> runs) {
    return !runs.isEmpty() && !includes(runs, lastSeen(peer));
  }

  @Override
  public synchronized @Nullable String verify(NodeId peer, Generation seen, List<Generation> runs) {
    if (includes(current.getRunsList(), seen)) {
      // A copy is not refused here: the handshake must deliver the evidence that stops it.
      if (!isCopy(peer, runs) && (!runs.isEmpty() || seen.getRun() > 0)) {
        String refusal = keptAddress ? moved.refusal(peer, lastSeen(peer), runs) : null;
        if (refusal != null) {
          return refusal;
        }
        recordAgreement(peer, last(runs));
      }
    } else if (isCopy(peer, runs)) {
      return copies.refuse(peer);
    } else if (mayHaveSeenCopy(peer, seen, last(runs))) {
      if (!isRefuted(peer.hex(), last(runs))) {
        suspend(peer, last(runs));
      }
      return copies.refuse(peer);
    } else {
      rejectRolledBack("node " + peer.brief() + " has seen a later state of it");
    }
    if (isRejected()) {
      return "the node is stopping because its data must not be served";
    }
    return isSuspended() ? SUSPENSION : null;
  }

  /**
   * Whether the peer and the state that it has seen were both at other addresses than expected, and
   * other members can settle that.
   */
  private boolean mayHaveSeenCopy(NodeId peer, Generation seen, Generation ofPeer) {
    return keptAddress
        && !otherMembers.get().isEmpty()
        && isElsewhere(seen, firstOfRun)
        && isElsewhere(ofPeer, lastSeen(peer));
  }

  private static boolean isElsewhere(Generation run, Generation expected) {
    return run.getAddressHash() != 0 && run.getAddressHash() != expected.getAddressHash();
  }

  /**
   * Whether another process with the witness's ID agrees with this history, or every member does if
   * the witness is not one. A quorum is not enough: it may have missed the same writes.
   */
  private boolean isRefuted(String witness, Generation ofWitness) {
    Integer address = agreeing.get(witness);
    return address != null
        ? address != ofWitness.getAddressHash()
        : otherMembers.get().stream().map(Node::getId).allMatch(agreeing::containsKey);
  }

  private void suspend(NodeId witness, Generation ofWitness) {
    if (!isRejected() && !current.containsDisputes(witness.hex())) {
      current =
          current.toBuilder()
              .putDisputes(witness.hex(), ofWitness)
              .setRejection("it was rolled back or copied")
              .build();
      log.error("suspending this node: cause={}", SUSPENSION);
    }
  }

  private void recordAgreement(NodeId peer, Generation ofPeer) {
    agreeing.put(peer.hex(), ofPeer.getAddressHash());
    if (isSuspended()) {
      StoredHistory.Builder next = current.toBuilder();
      current
          .getDisputesMap()
          .forEach((witness, run) -> {
            if (isRefuted(witness, run)) {
              next.removeDisputes(witness);
            }
          });
      if (next.getDisputesCount() == 0) {
        next.clearRejection();
        log.info(
            "resuming this node, because the later state of its data directory belongs to a copy");
      }
      current = next.build();
    }
  }

  @Override
  public boolean isSuspended() {
    return current.getDisputesCount() > 0;
  }

  /** Records a peer's generation, unless that would overwrite the evidence of its rollback. */
  synchronized void observe(NodeId peer, List<Generation> runs) {
    if (!runs.isEmpty()
        && !runs.getLast().equals(lastSeen(peer))
        && includes(runs, lastSeen(peer))) {
      current = current.toBuilder().putPeers(peer.hex(), runs.getLast()).build();
    }
  }

  Map<String, GroupProgress> groups() {
    return current.getGroupsMap();
  }

  /** Starts a new generation at the first call, and whenever a group has changed. */
  synchronized void advance(Map<String, GroupProgress> groups) {
    List<Generation> runs = current.getRunsList();
    StoredHistory.Builder next = current.toBuilder().clearGroups().putAllGroups(groups);
    if (runs.isEmpty() || runs.getLast().getRun() != firstOfRun.getRun()) {
      next.addRuns(firstOfRun);
      if (next.getRunsCount() > MAX_RUNS) {
        next.removeRuns(0);
      }
    } else if (!groups.equals(groups())) {
      next.setRuns(runs.size() - 1, firstOfRun.toBuilder().setStep(runs.getLast().getStep() + 1));
    }
    current = next.build();
  }

  /**
   * Writes the history if it has changed, or if its file is damaged.
   *
   * @return the runs that are durable, and so may be sent to peers
   */
  List<Generation> save() throws IOException {
    synchronized (fileLock) {
      StoredHistory history = current;
      if (!history.equals(saved) || !history.equals(HistoryFile.read(directory))) {
        HistoryFile.write(directory, history);
        saved = history;
      }
      return history.getRunsList();
    }
  }

  @Override
  public @Nullable Commit latest(GroupId group) {
    GroupProgress known = groups().get(group.toString());
    return known == null || known.getCommittedIndex() < 0
        ? null
        : new Commit(
            new LogPosition(known.getCommittedTerm(), known.getCommittedIndex()),
            known.getTerm(),
            known.getLeaderId());
  }

  @Override
  public void onConflict(String description) {
    reject(
        description
            + ". A node has lost data, and this directory may hold the only copy of acknowledged writes: keep it");
  }

  void rejectRolledBack(String evidence) {
    reject(
        "it was rolled back or copied: "
            + evidence
            + ". Move the directory aside, start the node with an"
            + " empty data directory, and run \"flotilla node replace\"");
  }

  private synchronized void reject(String reason) {
    if (!isRejected()) {
      current = current.toBuilder().clearDisputes().setRejection(reason).build();
      onRejected.accept(rejection());
    }
  }

  @Override
  public boolean isRejected() {
    StoredHistory history = current;
    return !history.getRejection().isEmpty() && history.getDisputesCount() == 0;
  }

  /** The message for the operator of a rejected directory. */
  public String rejection() {
    return "data directory "
        + directory
        + ": "
        + current.getRejection()
        + "; see docs/troubleshooting.md#a-data-directory-was-rolled-back";
  }
}
