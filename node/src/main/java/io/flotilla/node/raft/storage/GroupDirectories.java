package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.GroupId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
 * would look like a log that has lost entries, which only an operator may resolve.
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

  /**
   * @param dir the node's Raft directory; created if missing
   * @param beforeChange called before each change that a removal makes on disk
   */
  public GroupDirectories(Path dir, Consumer<Path> beforeChange) throws IOException {
    this.beforeChange = beforeChange;
    this.groups = dir.resolve(GROUPS_DIRECTORY).toAbsolutePath();
    this.removed = dir.resolve(REMOVED_DIRECTORY).toAbsolutePath();
    Files.createDirectories(groups);
  }

  /** The group's directory, which may not exist. */
  public GroupDirectory of(GroupId group) {
    return directories.computeIfAbsent(group, g -> new GroupDirectory(g, groups));
  }

  /** Drops the cached state of a closed replica, so that it is reread from its files. */
  public void forget(GroupId group) {
    directories.remove(group);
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
        if (!directory.rejoinFence().isReachedBy(recovery.recover(directory, entryBytesMax))) {
          markForDeletion(directory.group());
          continue;
        }
      } catch (CorruptStorageException e) {
        errors.add(String.valueOf(e.getMessage()));
      }
      directory.create();
    }
    if (!errors.isEmpty()) {
      throw new CorruptStorageException(String.join("\n", errors));
    }
  }

  // ------------------------------------------------------------ removal

  /** Moves a closed replica's directory away for {@link #finishRemovals} to delete. */
  public void markForDeletion(GroupId group) throws IOException {
    move(group, WIPED);
  }

  /** Moves a closed replica's directory out of the server's view, retaining its data. */
  public void archive(GroupId group) throws IOException {
    move(group, "");
  }

  private synchronized void move(GroupId group, String suffix) throws IOException {
    Path root = of(group).root();
    directories.remove(group);
    if (!Files.exists(root)) {
      return;
    }
    beforeChange.accept(removed);
    Files.createDirectories(removed);
    Path to = removed.resolve(group + suffix);
    for (int i = 2; Files.exists(to); i++) { // an earlier replica of the same group
      to = removed.resolve(group + "." + i + suffix);
    }
    beforeChange.accept(root);
    Files.move(root, to, StandardCopyOption.ATOMIC_MOVE);
    DurableFiles.syncDirectory(removed);
    DurableFiles.syncDirectory(groups);
  }

  /** Deletes the directories marked for deletion, including those of an earlier process. */
  public synchronized void finishRemovals() throws IOException {
    for (Path each : DurableFiles.list(removed)) {
      if (each.getFileName().toString().endsWith(WIPED)) {
        DurableFiles.removeTree(each, beforeChange);
      }
    }
  }

  private static Optional<GroupId> groupId(Path directory) {
    try {
      return Optional.of(new GroupId(UUID.fromString(directory.getFileName().toString())));
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }
}
