package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.GroupId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.server.storage.StateFiles;
import org.jspecify.annotations.Nullable;

/**
 * The directory of one replica, with Ratis's files and Flotilla's.
 *
 * <pre>
 *   groups/&lt;group&gt;/current/    Ratis: log segments, raft-meta (term and vote), raft-meta.conf (members);
 *                              Flotilla: the {@link JournalLink}
 *                  sm/         the latest two snapshots; Ratis swaps the directory when it installs one
 *                  tmp/        Ratis: an incoming snapshot
 *                  flotilla/   durable ({@link DurabilityMarker}), the
 *                              snapshot being written, spent ({@link DeferredFileDeleter}), floor
 * </pre>
 *
 * <p>The directory is created once and removed as a whole ({@link GroupDirectories}); group ids are
 * never reused.
 */
public final class GroupDirectory {
  private static final String FLOTILLA_DIRECTORY = "flotilla";

  private final GroupId group;
  private final Path root;
  private final DurabilityMarker marker;
  private final RejoinFence rejoinFence;
  private final SnapshotFiles snapshots;
  private final DeferredFileDeleter fileDeleter;

  // Guarded by this.
  private @Nullable RaftStateFiles stateFiles;
  private boolean retired;

  public GroupDirectory(GroupId group, Path groups) {
    this.group = group;
    this.root = groups.resolve(group.toString());
    this.marker = new DurabilityMarker(flotillaDirectory().resolve("durable"));
    this.rejoinFence = new RejoinFence(flotillaDirectory().resolve("floor"));
    this.snapshots =
        new SnapshotFiles(
            root.resolve("sm"), root.resolve("tmp"), flotillaDirectory().resolve("snapshot.new"));
    this.fileDeleter = new DeferredFileDeleter(log(), flotillaDirectory().resolve("spent"));
  }

  public GroupId group() {
    return group;
  }

  public Path root() {
    return root;
  }

  /** The directory of Ratis's log and vote file. */
  public Path log() {
    return root.resolve("current");
  }

  /** The file that stores the current term and vote. */
  public Path voteFile() {
    return log().resolve("raft-meta");
  }

  Path members() {
    return log().resolve("raft-meta.conf");
  }

  private Path flotillaDirectory() {
    return root.resolve(FLOTILLA_DIRECTORY);
  }

  public DurabilityMarker marker() {
    return marker;
  }

  /**
   * Raises the marker. During a snapshot install only its term rises, because Ratis sets the flush
   * index to the snapshot's before the snapshot is durable.
   */
  public void raiseMarker(LongSupplier flushIndex, long term) throws IOException {
    marker.raiseTo(
        () -> {
          long index = flushIndex.getAsLong(); // Read first: an install may begin at any time.
          return snapshots().isInstalling() ? -1 : index;
        },
        term);
  }

  public RejoinFence rejoinFence() {
    return rejoinFence;
  }

  /**
   * A hard link to the vote file that earlier versions keep, because a full disk empties theirs.
   */
  Path voteBackup() {
    return flotillaDirectory().resolve("vote");
  }

  /**
   * Takes over the vote and membership files from Ratis.
   *
   * @param halt receives the reason and the cause if one cannot be written
   */
  public synchronized StateFiles openStateFiles(BiConsumer<String, Throwable> halt)
      throws IOException {
    if (Files.deleteIfExists(voteBackup())) { // It would be outdated by the next vote.
      DurableFiles.syncDirectory(flotillaDirectory());
    }
    stateFiles = new RaftStateFiles(voteFile(), members(), halt);
    return stateFiles;
  }

  /** Rewrites the small files that differ from what the replica holds in memory. */
  public synchronized void scrubSmallFiles(FileScrub scrub) throws IOException {
    if (stateFiles != null && !retired) {
      stateFiles.scrub(scrub);
      marker.scrub(scrub);
      rejoinFence.scrub(scrub);
    }
  }

  /** Stops the background writes, because the replica is closing. */
  public synchronized void retire() {
    retired = true;
    marker.retire();
  }

  public SnapshotFiles snapshots() {
    return snapshots;
  }

  public DeferredFileDeleter fileDeleter() {
    return fileDeleter;
  }

  /** Durably creates Flotilla's subdirectory. Call before writing to it. */
  public void create() throws IOException {
    if (!Files.isDirectory(flotillaDirectory())) {
      Files.createDirectories(flotillaDirectory());
      DurableFiles.syncDirectory(root);
      DurableFiles.syncDirectory(DurableFiles.parent(root));
    }
  }

  /**
   * Persists the group's initial configuration.
   *
   * <p>Ratis writes this file only when it applies the first configuration entry. If all members
   * stopped before that, each would restart with an empty configuration and wait for a leader, and
   * none would campaign. The file uses Ratis's format: a log entry with index 0, where the first
   * leader appends the same configuration.
   */
  public void saveInitialMembers(RaftConfiguration members) throws IOException {
    if (Files.exists(members()) || members.getCurrentPeers().isEmpty()) {
      return;
    }
    members(LogProtoUtils.toLogEntryProto(members, 0L, 0));
  }

  /** Persists the group's configuration as of this log entry. */
  public synchronized void members(LogEntryProto entry) throws IOException {
    if (stateFiles != null) {
      stateFiles.persistConfiguration(entry);
    } else {
      DurableFiles.replace(members(), ByteBuffer.wrap(RaftStateFormat.encodeMembers(entry)));
    }
  }

  @Override
  public String toString() {
    return root.toString();
  }
}
