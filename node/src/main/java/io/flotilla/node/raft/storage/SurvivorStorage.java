package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The replicas of a stopped node, as {@code unsafe-recover} uses them. A damaged one cannot be
 * rebuilt without a quorum, so its {@link IntactPrefix} is copied to a scratch directory, and
 * replaces it only in {@link #commit}.
 *
 * <p>Not thread-safe.
 */
public final class SurvivorStorage implements AutoCloseable {
  private final GroupDirectories replicas;
  private final Quarantine quarantine;
  private final JournalRecovery journal;
  private final Path scratch;
  private final int entryBytesMax;
  private final Map<GroupId, GroupDirectory> salvaged = new HashMap<>();

  /**
   * @param dir the node's Raft directory
   */
  public SurvivorStorage(Path dir, int entryBytesMax) throws IOException {
    ReplicaFiles.requireAccess(dir.resolve(GroupDirectories.GROUPS_DIRECTORY));
    this.replicas = new GroupDirectories(dir, change -> {});
    this.quarantine = replicas.quarantine();
    this.journal = new JournalRecovery(dir);
    this.scratch = dir.resolve("salvage").toAbsolutePath();
    this.entryBytesMax = entryBytesMax;
    DurableFiles.removeTree(scratch);
  }

  /** Returns a group's validated files; null if none are usable. Call once per group. */
  public @Nullable GroupDirectory open(GroupId group) throws IOException {
    GroupDirectory current = replicas.of(group);
    if (isComplete(current)) {
      return current;
    }
    // An unfinished rebuild may have received more than the damaged files still hold.
    LogPosition best = LogPosition.NONE;
    for (GroupDirectory source : List.of(quarantine.damagedFiles(group), current)) {
      GroupDirectory copy =
          new GroupDirectory(
              group, scratch.resolve(DurableFiles.parent(source.root()).getFileName()));
      LogPosition last = IntactPrefix.copy(source, copy);
      if (last.term() > best.term()
          || (last.term() == best.term() && last.index() > best.index())) {
        best = last;
        salvaged.put(group, copy);
      }
    }
    return salvaged.get(group);
  }

  private boolean isComplete(GroupDirectory replica) throws IOException {
    try {
      long last = journal.recover(replica, entryBytesMax);
      return last >= 0 && replica.rejoinFence().isReachedBy(last);
    } catch (CorruptStorageException e) {
      return false; // The caller reports the replica as damaged.
    }
  }

  /** Whether {@link #open} returned the intact part of a damaged replica. */
  public boolean isSalvaged(GroupId group) {
    return salvaged.containsKey(group);
  }

  /**
   * Makes the files that {@link #open} returned the group's replica, and archives the damaged ones.
   * A copy's source stays in quarantine until the end, so that an interrupted recovery can be
   * repeated.
   */
  public void commit(GroupId group) throws IOException {
    GroupDirectory copy = salvaged.get(group);
    if (copy != null) {
      if (copy.root().startsWith(scratch.resolve(GroupDirectories.GROUPS_DIRECTORY))) {
        replicas.archive(quarantine.damagedFiles(group).root());
        quarantine.moveAside(group);
      } else {
        replicas.archive(group);
      }
      DurableFiles.move(copy.root(), replicas.of(group).root());
    }
    replicas.archive(quarantine.damagedFiles(group).root());
  }

  @Override
  public void close() throws IOException {
    DurableFiles.removeTree(scratch);
  }
}
