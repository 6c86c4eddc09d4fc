package io.flotilla.node.raft;

import java.nio.ByteBuffer;
import java.util.function.Predicate;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.server.raftlog.segmented.SegmentedRaftLog;

/** Searches the end of a log, if that is short and in memory. */
final class LogTail {
  private static final int MAX_ENTRIES = 64;

  private LogTail() {}

  /** See {@code ShardLog.mayHaveEntry}. */
  static boolean mayHaveEntry(SegmentedRaftLog log, long afterIndex, Predicate<ByteBuffer> test) {
    long lastIndex = log.getNextIndex() - 1;
    if (lastIndex - afterIndex > MAX_ENTRIES || !log.isCachedFrom(afterIndex + 1)) {
      return true;
    }
    try {
      for (long index = afterIndex + 1; index <= lastIndex; index++) {
        LogEntryProto entry = log.get(index);
        if (entry == null
            || (entry.hasStateMachineLogEntry()
                && test.test(
                    entry.getStateMachineLogEntry().getLogData().asReadOnlyByteBuffer()))) {
          return true;
        }
      }
      return false;
    } catch (RaftLogIOException | RuntimeException unreadable) {
      return true; // Applying the entry reports the error.
    }
  }
}
