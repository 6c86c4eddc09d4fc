package io.flotilla.node.raft;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.proposal.LogPosition;
import io.flotilla.node.proposal.ReplicatedMachine;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.jspecify.annotations.Nullable;

/**
 * A replica on a node that is stopped, whose group has lost its majority for good: what it has, and
 * how it becomes the only voter.
 *
 * <p>Its members then stand in Ratis' file for them, as of the entry behind the last: a later place
 * than any configuration in the log has, and the very one at which the new leader writes the same
 * down. Its log stays as it is, and all of it counts as committed.
 */
public final class SurvivingReplica {
  private static final Pattern SEGMENT = Pattern.compile("log_(?:inprogress_)?(\\d+)(?:-\\d+)?");
  private static final int HEADER_BYTES = 8;
  private static final int CHECKSUM_BYTES = 4;

  private final GroupFolder folder;
  private LogPosition last;

  private SurvivingReplica(GroupFolder folder, LogPosition last) {
    this.folder = folder;
    this.last = last;
  }

  /** Hears the entries of a log, in its order. */
  @FunctionalInterface
  public interface Entries {
    /**
     * An entry.
     *
     * @param entry what the machine wrote; null for an entry of Raft's own
     */
    void entry(LogPosition position, @Nullable ByteBuffer entry);
  }

  /**
   * All replicas of a node, inspected as at a start.
   *
   * @throws UntrustedDataException if one is not what the node once acknowledged
   */
  public static List<SurvivingReplica> inspect(Path dir, RaftSettings settings) throws IOException {
    Path groups = dir.resolve(RatisSettings.GROUPS_FOLDER).toAbsolutePath();
    List<SurvivingReplica> found = new ArrayList<>();
    for (Path path : Disk.list(groups)) {
      GroupId group = new GroupId(UUID.fromString(path.getFileName().toString()));
      GroupFolder folder = new GroupFolder(group, groups);
      LogPreflight.inspect(folder, settings.entryBytesMax());
      LogPosition[] last = {snapshotOf(folder)};
      read(
          folder,
          (position, entry) -> {
            if (position.index() > last[0].index()) {
              last[0] = position;
            }
          });
      found.add(new SurvivingReplica(folder, last[0]));
    }
    return found;
  }

  private static LogPosition snapshotOf(GroupFolder folder) throws IOException {
    List<SnapshotFiles.Named> all = folder.snapshots().named();
    return all.isEmpty() ? LogPosition.NONE : all.getFirst().position();
  }

  /** Whose replica this is. */
  public GroupId group() {
    return folder.group();
  }

  /** Its last entry. */
  public LogPosition last() {
    return last;
  }

  /** Where its newest snapshot ends; {@link LogPosition#NONE} if it has none. */
  public LogPosition snapshot() throws IOException {
    return snapshotOf(folder);
  }

  /** What the machine wrote into the newest snapshot. */
  public InputStream openSnapshot() throws IOException {
    return SnapshotFiles.content(folder.snapshots().named().getFirst().file());
  }

  /** Reads the log, which may begin before the snapshot ends. */
  public void read(Entries entries) throws IOException {
    read(folder, entries);
  }

  private static void read(GroupFolder folder, Entries entries) throws IOException {
    record Segment(long first, Path file) {}
    List<Segment> segments = new ArrayList<>();
    for (Path file : Disk.list(folder.log())) {
      Matcher name = SEGMENT.matcher(file.getFileName().toString());
      if (name.matches() && Files.size(file) > HEADER_BYTES) {
        segments.add(new Segment(Long.parseLong(name.group(1)), file));
      }
    }
    segments.sort(Comparator.comparingLong(Segment::first));
    for (Segment segment : segments) {
      read(segment.file, entries);
    }
  }

  /** A segment that was inspected: whole records, then zeros. */
  private static void read(Path segment, Entries entries) throws IOException {
    try (FileChannel channel = FileChannel.open(segment, StandardOpenOption.READ)) {
      ByteBuffer bytes = channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size());
      bytes.position(HEADER_BYTES);
      while (bytes.hasRemaining() && bytes.get(bytes.position()) != 0) {
        CodedInputStream in = CodedInputStream.newInstance(bytes.slice());
        int length = in.readUInt32();
        int begin = bytes.position() + in.getTotalBytesRead();
        LogEntryProto entry = LogEntryProto.parseFrom(bytes.slice(begin, length));
        entries.entry(
            new LogPosition(entry.getTerm(), entry.getIndex()),
            entry.hasStateMachineLogEntry()
                ? entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer()
                : null);
        bytes.position(begin + length + CHECKSUM_BYTES);
      }
    }
  }

  /**
   * Replaces the replica's state with a snapshot beyond its last entry. After {@link
   * #becomeOnlyVoter} the log continues from that index.
   */
  public void skipTo(long index, byte[] content) throws IOException {
    if (index <= last.index()) {
      throw new IllegalArgumentException("index " + index + " is not beyond " + last);
    }
    LogPosition position = new LogPosition(last.term(), index);
    folder
        .snapshots()
        .write(
            new ReplicatedMachine.SnapshotCut() {
              @Override
              public LogPosition position() {
                return position;
              }

              @Override
              public void writeTo(OutputStream out) throws IOException {
                out.write(content);
              }

              @Override
              public void close() {}
            });
    last = position;
  }

  /** Makes this replica the group's only voter; the same once more changes nothing. */
  public void becomeOnlyVoter(Peer self) throws IOException {
    LogEntryProto members =
        LogEntryProto.newBuilder()
            .setTerm(last.term())
            .setIndex(last.index() + 1)
            .setConfigurationEntry(
                RaftConfigurationProto.newBuilder()
                    .addPeers(
                        GroupChanges.raftPeer(self, RaftPeerRole.FOLLOWER).getRaftPeerProto()))
            .build();
    folder.members(members);
  }
}
