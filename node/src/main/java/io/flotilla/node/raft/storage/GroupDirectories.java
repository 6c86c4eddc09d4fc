package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.KnownCommits;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Manages the directories of a node's current and removed replicas.
 *
 * <pre>
 *   groups/&lt;group&gt; ──one rename──▶ removed/&lt;group&gt;.wiped ──file by file──▶ –
 *                  └─────────────▶ removed/&lt;group&gt;, if the data is retained
 * </pre>
 *
 * <p>Whenever the process exits, a replica is therefore either complete or absent. A partial one
 * would look like a log that has lost entries.
 *
 * <p>Thread-safe.
 */
public final class GroupDirectories {
  /** The directory that holds one subdirectory per group. */
  public static final String GROUPS_DIRECTORY = "groups";

  /**
   * The sibling of the groups directory to which removed groups are moved unless they are wiped.
   */
  public static final String REMOVED_DIRECTORY = "removed";

  private static final String WIPED = ".wiped";

  private final Path groups;
  private final Path removed;
  private final Map<GroupId, GroupDirectory> directories = new ConcurrentHashMap<>();

  private final Consumer<Path> beforeChange;
  private final Quarantine quarantine;

  /** Not this object's monitor, so that deleting a large replica does not delay another's move. */
  private final Object deletionLock = new Object();

  /**
   * @param dir the node's Raft directory; created if missing
   * @param beforeChange called before each change that a removal makes on disk
   */
  public GroupDirectories(Path dir, Consumer<Path> beforeChange) throws IOException {
    this.beforeChange = beforeChange;
    this.groups = dir.resolve(GROUPS_DIRECTORY).toAbsolutePath();
    this.removed = dir.resolve(REMOVED_DIRECTORY).toAbsolutePath();
    Files.createDirectories(groups);
    this.quarantine = new Quarantine(dir, this);
  }

  public Quarantine quarantine() {
    return quarantine;
  }

  /** The group's directory, which may not exist. */
  public GroupDirectory of(GroupId group) {
    return directories.computeIfAbsent(group, g -> new GroupDirectory(g, groups));
  }

  /** Drops the cached state of a closed replica, so that it is reread from its files. */
  public void forget(GroupId group) {
    directories.remove(group);
  }

  public List<SnapshotFiles> snapshots() {
    return directories.values().stream().map(GroupDirectory::snapshots).toList();
  }

  public boolean isEmpty() {
    return directories.isEmpty();
  }

  /**
   * Completes all replicas from the journal and validates them, before Ratis opens any.
   *
   * @throws CorruptStorageException if a replica's files do not match what this node acknowledged
   */
  public void inspect(int entryBytesMax) throws IOException {
    inspect(entryBytesMax, false, KnownCommits.NONE);
  }

  /** Like {@link #inspect(int)}, but can quarantine damaged replicas instead of throwing. */
  public void inspect(int entryBytesMax, boolean quarantineDamaged, KnownCommits commits)
      throws IOException {
    ReplicaFiles.requireAccess(groups);
    List<String> errors = new ArrayList<>();
    JournalRecovery recovery = new JournalRecovery(DurableFiles.parent(groups));
    for (Path p : DurableFiles.list(groups)) {
      Optional<GroupId> id = groupId(p);
      if (id.isEmpty()) {
        throw new IOException(
            p + " is not a group directory; only one directory per group is allowed here");
      }
      GroupDirectory directory = of(id.get());
      try {
        long last = recovery.recover(directory, entryBytesMax);
        // A crash can leave the empty replica of a quarantined group without its fence.
        if (!directory.rejoinFence().isReachedBy(last)
            || (last < 0 && quarantine.contains(directory.group()))) {
          markForDeletion(directory.group());
          continue;
        }
        // By its own files, an emptied directory looks like one whose creation was interrupted.
        if (Files.notExists(directory.marker().file())
            && commits.latest(directory.group()) != null) {
          throw new CorruptStorageException(
              directory.group(),
              directory.root(),
              "the log and the durability marker are missing, but this replica has applied entries");
        }
      } catch (CorruptStorageException e) {
        if (quarantineDamaged) {
          quarantine.add(directory.group(), e);
          continue;
        }
        errors.add(String.valueOf(e.getMessage()));
      }
      directory.create();
    }
    if (!quarantineDamaged) {
      quarantine
          .findings()
          .forEach((group, finding) ->
              errors.add(
                  "group "
                      + group
                      + " has not been rebuilt: "
                      + finding
                      + ". Restore the settings under which the rebuild began, or replace this node"));
    }
    if (!errors.isEmpty()) {
      throw new CorruptStorageException(String.join("\n", errors));
    }
    quarantine.createEmptyReplicas();
  }

  /**
   * Quarantines those of these replicas that have no directory. If none has one, a volume is more
   * likely to be unmounted, so nothing changes.
   */
  public void quarantineMissing(Set<GroupId> held) throws IOException {
    if (DurableFiles.list(groups).isEmpty()) {
      return;
    }
    for (GroupId group : held) {
      Path root = of(group).root();
      if (Files.notExists(root) && !quarantine.contains(group)) {
        quarantine.add(group, new CorruptStorageException(group, root, "the directory is missing"));
      }
    }
  }

  // ------------------------------------------------------------ removal

  /** Moves a closed replica's directory away for {@link #finishRemovals} to delete. */
  public void markForDeletion(GroupId group) throws IOException {
    move(group, WIPED);
  }

  void markForDeletion(Path root) throws IOException {
    move(root, WIPED);
  }

  /** Moves a closed replica's directory out of the server's view, retaining its data. */
  public void archive(GroupId group) throws IOException {
    move(group, "");
  }

  void archive(Path root) throws IOException {
    move(root, "");
  }

  private synchronized void move(GroupId group, String suffix) throws IOException {
    Path root = of(group).root();
    directories.remove(group);
    move(root, suffix);
  }

  private synchronized void move(Path root, String suffix) throws IOException {
    if (!Files.exists(root)) {
      return;
    }
    beforeChange.accept(removed);
    Files.createDirectories(removed);
    String group = root.getFileName().toString();
    Path to = removed.resolve(group + suffix);
    for (int i = 2; Files.exists(to); i++) { // an earlier replica of the same group
      to = removed.resolve(group + "." + i + suffix);
    }
    beforeChange.accept(root);
    DurableFiles.move(root, to);
  }

  /** Deletes the directories marked for deletion, including those of an earlier process. */
  public void finishRemovals() throws IOException {
    synchronized (deletionLock) {
      deleteMarked();
    }
  }

  private void deleteMarked() throws IOException {
    List<Path> moved;
    synchronized (this) { // A move must be durable before its files are deleted.
      moved = DurableFiles.list(removed);
    }
    for (Path each : moved) {
      if (each.getFileName().toString().endsWith(WIPED)) {
        DurableFiles.removeTree(each, beforeChange);
      }
    }
  }

  static Optional<GroupId> groupId(Path directory) {
    try {
      return Optional.of(new GroupId(UUID.fromString(directory.getFileName().toString())));
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }
}
