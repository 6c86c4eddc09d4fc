package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.LogPosition;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.storage.RaftStorageMetadata;

/**
 * Copies a damaged replica's newest intact snapshot and the intact entries that follow it without a
 * gap. The copy is a state that the replica once had, like that of a lagging follower. It may lack
 * acknowledged entries and has no vote, so only {@code unsafe-recover} may use it.
 */
final class IntactPrefix {
  private IntactPrefix() {}

  /** Returns the copy's last entry; {@link LogPosition#NONE} if nothing is usable. */
  static LogPosition copy(GroupDirectory from, GroupDirectory to) throws IOException {
    ReplicaFiles.requireAccess(from.root());
    to.create();
    Files.createDirectories(to.log());
    LogPosition last = linkSnapshot(from, to);
    List<SegmentFile> segments =
        SegmentFile.list(from).stream()
            .sorted(Comparator.comparingLong(SegmentFile::first))
            .toList();
    for (SegmentFile segment : segments) {
      if (segment.first() <= last.index() + 1 && segment.last() > last.index()) {
        last = copyEntriesAfter(last, segment, to);
      }
    }
    Files.write(
        to.voteFile(),
        RaftStateFormat.encodeVote(RaftStorageMetadata.valueOf(Math.max(0, last.term()), null)));
    to.marker().initialize();
    DurableFiles.syncTree(to.root());
    return last;
  }

  private static LogPosition linkSnapshot(GroupDirectory from, GroupDirectory to)
      throws IOException {
    Path snapshots = Files.createDirectories(to.snapshots().directory());
    for (SnapshotFiles.Named snapshot : from.snapshots().named()) {
      try {
        SnapshotFiles.check(snapshot);
      } catch (IOException e) {
        ReplicaFiles.throwUnlessDamage(e);
        continue;
      }
      Files.createLink(snapshots.resolve(snapshot.file().getFileName()), snapshot.file());
      return snapshot.position();
    }
    return LogPosition.NONE;
  }

  /**
   * Copies a segment up to its first bad record if that extends the log, and returns the log's end.
   */
  private static LogPosition copyEntriesAfter(
      LogPosition last, SegmentFile segment, GroupDirectory to) throws IOException {
    ByteBuffer bytes = ByteBuffer.wrap(readablePart(segment.file()));
    LogSegmentParser parser = new LogSegmentParser(bytes);
    int lastStart = -1;
    int end = LogSegmentParser.HEADER_BYTES;
    long index = segment.first() - 1;
    for (int next = parser.recordEnd(end, index + 1);
        next >= 0;
        next = parser.recordEnd(end, index + 1)) {
      lastStart = end;
      end = next;
      index++;
    }
    if (index <= last.index() || !parser.startsWithHeader()) {
      return last;
    }
    DurableFiles.replace(
        to.log().resolve("log_" + segment.first() + "-" + index), bytes.slice(0, end));
    LogEntryProto entry =
        LogEntryProto.parseDelimitedFrom(
            new ByteArrayInputStream(bytes.array(), lastStart, end - lastStart));
    return new LogPosition(entry.getTerm(), index);
  }

  private static byte[] readablePart(Path file) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (InputStream in = Files.newInputStream(file)) {
      in.transferTo(bytes);
    } catch (IOException e) {
      ReplicaFiles.throwUnlessDamage(e);
    }
    return bytes.toByteArray();
  }
}
