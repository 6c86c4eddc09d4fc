package io.flotilla.node.raft;

import io.flotilla.node.proposal.GroupId;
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
 * The folders of all groups of which a node holds a replica, and of those that it no longer holds.
 *
 * <pre>
 *   groups/&lt;group&gt; ──one rename──▶ removed/&lt;group&gt;.wiped ──file by file──▶ –
 *                  └─────────────▶ removed/&lt;group&gt;, where the data is to be kept
 * </pre>
 *
 * <p>So a replica is there as a whole or not at all, whenever the process ends: half of one looks
 * like a log that has lost entries, and nothing but an operator may decide about that.
 *
 * <p>Any thread.
 */
final class GroupFolders {
  private static final String WIPED = ".wiped";

  private final Path groups;
  private final Path removed;
  private final Map<GroupId, GroupFolder> folders = new ConcurrentHashMap<>();

  private final Consumer<Path> step;

  /**
   * @param dir the node's Raft directory; made if it is missing
   * @param step is told of each change on disk that a removal is about to make
   */
  GroupFolders(Path dir, Consumer<Path> step) throws IOException {
    this.step = step;
    this.groups = dir.resolve(RatisSettings.GROUPS_FOLDER).toAbsolutePath();
    this.removed = dir.resolve(RatisSettings.REMOVED_FOLDER).toAbsolutePath();
    Files.createDirectories(groups);
  }

  /** The folder of a group, whether it is there or not. */
  GroupFolder of(GroupId group) {
    return folders.computeIfAbsent(group, g -> new GroupFolder(g, groups));
  }

  /** What is known of a closed replica is read anew from its files. */
  void forget(GroupId group) {
    folders.remove(group);
  }

  boolean isEmpty() {
    return folders.isEmpty();
  }

  /**
   * Looks through all that is there, before Ratis opens any of it.
   *
   * @throws UntrustedDataException if a replica's files are not what this node once acknowledged
   */
  void inspect(int entryBytesMax) throws IOException {
    List<String> refusals = new ArrayList<>();
    for (Path p : Disk.list(groups)) {
      Optional<GroupId> id = groupId(p);
      if (id.isEmpty()) {
        throw new IOException(
            p + " is foreign: the folder holds one folder per group and nothing else");
      }
      GroupFolder folder = of(id.get());
      try {
        if (!folder.floor().isReachedBy(LogPreflight.inspect(folder, entryBytesMax))) {
          takeAway(folder.group());
          continue;
        }
      } catch (UntrustedDataException e) {
        refusals.add(String.valueOf(e.getMessage()));
      }
      folder.create();
    }
    if (!refusals.isEmpty()) {
      throw new UntrustedDataException(String.join("\n", refusals));
    }
  }

  // ------------------------------------------------------------------------------------------------------------------- removal

  /** Takes a closed replica out of its place, for {@link #finishRemovals} to delete. */
  void takeAway(GroupId group) throws IOException {
    move(group, WIPED);
  }

  /** Keeps a closed replica where no server looks. */
  void setAside(GroupId group) throws IOException {
    move(group, "");
  }

  private synchronized void move(GroupId group, String ending) throws IOException {
    Path root = of(group).root();
    folders.remove(group);
    if (!Files.exists(root)) {
      return;
    }
    step.accept(removed);
    Files.createDirectories(removed);
    Path to = removed.resolve(group + ending);
    for (int i = 2; Files.exists(to); i++) { // an earlier replica of the same group
      to = removed.resolve(group + "." + i + ending);
    }
    step.accept(root);
    Files.move(root, to, StandardCopyOption.ATOMIC_MOVE);
    Disk.syncFolder(removed);
    Disk.syncFolder(groups);
  }

  /** Deletes what was taken away, by an earlier process too. */
  synchronized void finishRemovals() throws IOException {
    for (Path each : Disk.list(removed)) {
      if (each.getFileName().toString().endsWith(WIPED)) {
        Disk.removeTree(each, step);
      }
    }
  }

  private static Optional<GroupId> groupId(Path folder) {
    try {
      return Optional.of(new GroupId(UUID.fromString(folder.getFileName().toString())));
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }

  /**
   * @param whenTold whether the transport will keep votes before it tells of them
   */
  void keepVotes(boolean whenTold) throws IOException {
    for (GroupFolder folder : folders.values()) {
      if (!whenTold) {
        folder.keptVote().forget();
      } else if (Files.exists(folder.votes())) {
        folder.keptVote().keep();
      }
    }
  }
}
