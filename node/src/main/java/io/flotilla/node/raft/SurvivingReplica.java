package io.flotilla.node.raft;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.raft.storage.DurableFiles;
import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.node.raft.storage.SnapshotFiles;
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
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.jspecify.annotations.Nullable;

/**
 * Offline access to a replica whose group has permanently lost its quorum: reads its data and makes
 * it the only voter. The node must be stopped.
 *
 * <p>The new configuration is written to Ratis's configuration file with the index after the last
 * entry. That is later than any configuration in the log, and is exactly where the new leader
 * appends the same configuration. The log is unchanged, and all of it counts as committed.
 */
public final class SurvivingReplica {
  private static final Pattern SEGMENT = Pattern.compile("log_(?:inprogress_)?(\\d+)(?:-\\d+)?");
  private static final int HEADER_BYTES = 8;
  private static final int CHECKSUM_BYTES = 4;

  private final GroupDirectory directory;
  private LogPosition last;

  private SurvivingReplica(GroupDirectory directory, LogPosition last) {
    this.directory = directory;
    this.last = last;
  }

  /** Receives the entries of a log, in order. */
  @FunctionalInterface
  public interface EntryConsumer {
    /**
     * Receives one entry.
     *
     * @param entry the state machine's payload; null for a Raft-internal entry
     */
    void entry(LogPosition position, @Nullable ByteBuffer entry);
  }

  /** Opens a replica whose files have been validated. */
  public static SurvivingReplica of(GroupDirectory directory) throws IOException {
    SurvivingReplica replica = new SurvivingReplica(directory, snapshotOf(directory));
    replica.read((position, entry) -> {
      if (position.index() > replica.last.index()) {
        replica.last = position;
      }
    });
    return replica;
  }

  private static LogPosition snapshotOf(GroupDirectory directory) throws IOException {
    List<SnapshotFiles.Named> all = directory.snapshots().named();
    return all.isEmpty() ? LogPosition.NONE : all.getFirst().position();
  }

  /** The replica's group. */
  public GroupId group() {
    return directory.group();
  }

  /** Its last entry. */
  public LogPosition last() {
    return last;
  }

  /** The position of its latest snapshot; {@link LogPosition#NONE} if it has none. */
  public LogPosition snapshot() throws IOException {
    return snapshotOf(directory);
  }

  /** Opens the state machine's data in the latest snapshot. */
  public InputStream openSnapshot() throws IOException {
    return SnapshotFiles.content(directory.snapshots().named().getFirst().file());
  }

  /** Reads the log, which may begin before the snapshot ends. */
  public void read(EntryConsumer consumer) throws IOException {
    read(directory, consumer);
  }

  private static void read(GroupDirectory directory, EntryConsumer consumer) throws IOException {
    record Segment(long first, Path file) {}
    List<Segment> segments = new ArrayList<>();
    for (Path file : DurableFiles.list(directory.log())) {
      Matcher name = SEGMENT.matcher(file.getFileName().toString());
      if (name.matches() && Files.size(file) > HEADER_BYTES) {
        segments.add(new Segment(Long.parseLong(name.group(1)), file));
      }
    }
    segments.sort(Comparator.comparingLong(Segment::first));
    for (Segment segment : segments) {
      read(segment.file, consumer);
    }
  }

  /** Reads a validated segment: intact records followed by zeros. */
  private static void read(Path segment, EntryConsumer consumer) throws IOException {
    try (FileChannel channel = FileChannel.open(segment, StandardOpenOption.READ)) {
      ByteBuffer bytes = channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size());
      bytes.position(HEADER_BYTES);
      while (bytes.hasRemaining() && bytes.get(bytes.position()) != 0) {
        CodedInputStream in = CodedInputStream.newInstance(bytes.slice());
        int length = in.readUInt32();
        int begin = bytes.position() + in.getTotalBytesRead();
        LogEntryProto entry = LogEntryProto.parseFrom(bytes.slice(begin, length));
        consumer.entry(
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
    directory
        .snapshots()
        .write(
            new ReplicatedStateMachine.PendingSnapshot() {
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

  /** Makes this replica the group's only voter. Idempotent. */
  public void becomeOnlyVoter(Peer self) throws IOException {
    LogEntryProto members =
        LogEntryProto.newBuilder()
            .setTerm(last.term())
            .setIndex(last.index() + 1)
            .setConfigurationEntry(
                RaftConfigurationProto.newBuilder()
                    .addPeers(
                        RaftGroupOperations.raftPeer(self, RaftPeerRole.FOLLOWER)
                            .getRaftPeerProto()))
            .build();
    directory.members(members);
  }
}
