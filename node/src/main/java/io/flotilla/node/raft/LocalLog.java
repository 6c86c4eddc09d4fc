package io.flotilla.node.raft;

import io.flotilla.node.raft.storage.GroupDirectory;
import io.flotilla.node.raft.storage.SegmentFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.RaftLog;
import org.jspecify.annotations.Nullable;

/**
 * Reads the applied entries of a running replica's log. Closed segments are streamed from their
 * files, because Ratis would load each one into the heap. Thread-safe; methods block.
 */
public final class LocalLog {
  /** Receives consecutive entries. */
  @FunctionalInterface
  public interface Visitor {
    /**
     * Returns whether to continue.
     *
     * @param data null for one of Raft's own entries; remains valid
     */
    boolean visit(long term, long index, @Nullable ByteBuffer data);
  }

  /** The size of a part of the log. */
  public record Extent(long bytes, long entries) {
    public static final Extent NONE = new Extent(0, 0);

    public Extent plus(Extent other) {
      return new Extent(bytes + other.bytes, entries + other.entries);
    }
  }

  private final RaftLog raftLog;
  private final GroupDirectory directory;
  private final Runnable suspectDamage;

  /** {@code suspectDamage} starts a repair, after which the log lacks the unreadable entries. */
  LocalLog(RaftLog raftLog, GroupDirectory directory, Runnable suspectDamage) {
    this.suspectDamage = suspectDamage;
    this.raftLog = raftLog;
    this.directory = directory;
  }

  /** Whether the log has an entry at this index. */
  public boolean contains(long index) throws IOException {
    try {
      return raftLog.getTermIndex(index) != null;
    } catch (IllegalStateException e) {
      throw new IOException("the replica is closing", e);
    }
  }

  /**
   * Visits the entries in a range, inclusive. Only applied entries are safe from truncation.
   *
   * @throws IOException also if an entry is purged meanwhile
   */
  public void read(long first, long last, Visitor visitor) throws IOException {
    Predicate<LogEntryProto> more = entry -> visit(entry, visitor) && entry.getIndex() < last;
    long next = first;
    for (SegmentFile segment : closedSegments()) {
      if (segment.first() <= next && next <= segment.last()) {
        if (!read(segment, next, more)) {
          return;
        }
        next = segment.last() + 1;
      }
    }
    while (more.test(cached(next))) {
      next++;
    }
  }

  private boolean read(SegmentFile segment, long from, Predicate<LogEntryProto> more)
      throws IOException {
    try {
      return segment.read(from, more);
    } catch (IOException e) {
      suspectDamage.run();
      throw e;
    }
  }

  private static boolean visit(LogEntryProto entry, Visitor visitor) {
    return visitor.visit(
        entry.getTerm(),
        entry.getIndex(),
        entry.hasStateMachineLogEntry()
            ? entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer()
            : null);
  }

  private LogEntryProto cached(long index) throws IOException {
    LogEntryProto entry;
    try {
      entry = raftLog.get(index);
    } catch (IllegalStateException e) {
      throw new IOException("the replica is closing", e);
    }
    if (entry == null) {
      throw new IOException("log entry " + index + " was purged");
    }
    return entry;
  }

  /** Returns the segments from this index on that the latest snapshot would let Ratis purge. */
  public Extent purgeableFrom(long index) throws IOException {
    long snapshotIndex = directory.snapshots().latestIndex();
    if (index > snapshotIndex) {
      return Extent.NONE;
    }
    return closedSegments().stream()
        .filter(segment -> segment.last() >= index && segment.last() <= snapshotIndex)
        .map(segment ->
            new Extent(segment.file().toFile().length(), segment.last() - segment.first() + 1))
        .reduce(Extent.NONE, Extent::plus);
  }

  private List<SegmentFile> closedSegments() throws IOException {
    return SegmentFile.list(directory).stream()
        .filter(segment -> !segment.isOpen())
        .sorted(Comparator.comparingLong(SegmentFile::first))
        .toList();
  }
}
