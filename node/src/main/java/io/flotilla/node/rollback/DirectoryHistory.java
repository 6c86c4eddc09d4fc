package io.flotilla.node.rollback;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.KnownCommits;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.metadata.HistoryFile;
import io.flotilla.node.peer.HistoryCheck;
import io.flotilla.proto.history.Generation;
import io.flotilla.proto.history.GroupProgress;
import io.flotilla.proto.history.StoredHistory;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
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
 * <p>Thread-safe. Only {@link #save} blocks, and it holds no lock that another method needs.
 */
public final class DirectoryHistory implements HistoryCheck, KnownCommits {
  private static final Logger log = LoggerFactory.getLogger(DirectoryHistory.class);

  /** Keeps a report near one kilobyte. A peer that has missed more runs proves nothing. */
  static final int MAX_RUNS = 64;

  private final Path directory;
  private final Consumer<String> onRejected;
  private final Generation firstOfRun;
  private final Object fileLock = new Object();

  /** Replaced under this object's monitor. */
  private volatile StoredHistory current;

  /** What this process has made durable. Guarded by {@link #fileLock}. */
  private @Nullable StoredHistory saved;

  /**
   * Reads the directory's history, and changes no file.
   *
   * @param onRejected called once with the reason if the node must stop; must not block
   */
  public DirectoryHistory(Path directory, String clusterId, Consumer<String> onRejected)
      throws IOException {
    this.directory = directory;
    this.onRejected = onRejected;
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
    long lastRun = history.getRunsCount() == 0 ? 0 : history.getRunsList().getLast().getRun();
    firstOfRun =
        Generation.newBuilder().setRun(lastRun + 1).setRunId(new SecureRandom().nextLong()).build();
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
  public boolean verify(NodeId peer, Generation seen) {
    if (!includes(current.getRunsList(), seen)) {
      rejectRolledBack("node " + peer.brief() + " has seen a later state of it");
    }
    return !isRejected();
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
      current = current.toBuilder().setRejection(reason).build();
      onRejected.accept(rejection());
    }
  }

  @Override
  public boolean isRejected() {
    return !current.getRejection().isEmpty();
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
