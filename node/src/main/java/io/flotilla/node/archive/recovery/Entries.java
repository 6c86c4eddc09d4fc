package io.flotilla.node.archive.recovery;

import io.flotilla.node.archive.recovery.ArchiveReader.Segment;
import io.flotilla.proto.archive.ArchivedEntry;
import io.flotilla.proto.archive.LogSegment;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;

/** Decodes archived log entries. */
final class Entries {
  private Entries() {}

  static LogEntry decode(Segment segment, ArchivedEntry entry) throws RecoveryException {
    try {
      return EntryCodec.decode(entry.getData().asReadOnlyByteBuffer());
    } catch (RuntimeException e) {
      throw failure(segment, entry, e);
    }
  }

  /** Returns an entry's timestamp, corrected for its segment's clock skew. */
  static long timeMillis(LogSegment content, LogEntry entry) {
    return entry.timestampMillis() - content.getClockSkewMillis();
  }

  /** Names an entry that cannot be decoded or applied. */
  static RecoveryException failure(Segment segment, ArchivedEntry entry, RuntimeException e) {
    return RecoveryException.damaged(
        "entry "
            + entry.getIndex()
            + " in "
            + segment.key().key()
            + " cannot be replayed ("
            + e
            + "). If a newer release wrote it, use that release");
  }
}
