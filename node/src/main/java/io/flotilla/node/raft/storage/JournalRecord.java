package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;

/**
 * One log entry in the journal: the exact bytes that belong at an offset of a log segment.
 *
 * <pre>
 *   segment id (8) · offset (8) · index (8) · length (4) · the entry as {@link LogSegmentParser} reads it
 * </pre>
 *
 * @param segmentId see {@link JournalLink}
 */
record JournalRecord(long segmentId, long offset, long index, ByteBuffer bytes) {
  static final int HEADER_BYTES = 3 * Long.BYTES + Integer.BYTES;

  /** The size of an entry in a log segment. */
  static int segmentBytes(LogEntryProto entry) {
    int size = entry.getSerializedSize();
    return CodedOutputStream.computeUInt32SizeNoTag(size) + size + Integer.BYTES;
  }

  /** Appends a record to a batch; the result shares the batch's memory. */
  static JournalRecord write(ByteBuffer batch, long segmentId, long offset, LogEntryProto entry)
      throws IOException {
    int length = segmentBytes(entry);
    batch.putLong(segmentId).putLong(offset).putLong(entry.getIndex()).putInt(length);
    ByteBuffer bytes = take(batch, length);
    int checksumOffset = length - Integer.BYTES;
    CodedOutputStream out = CodedOutputStream.newInstance(bytes.slice(0, checksumOffset));
    out.writeMessageNoTag(entry);
    out.checkNoSpaceLeft();
    CRC32C crc = new CRC32C();
    crc.update(bytes.slice(0, checksumOffset));
    bytes.putInt(checksumOffset, (int) crc.getValue());
    return new JournalRecord(segmentId, offset, entry.getIndex(), bytes);
  }

  /** Reads the next record of an intact batch. */
  static JournalRecord read(ByteBuffer batch) {
    return new JournalRecord(
        batch.getLong(), batch.getLong(), batch.getLong(), take(batch, batch.getInt()));
  }

  private static ByteBuffer take(ByteBuffer batch, int length) {
    ByteBuffer bytes = batch.slice(batch.position(), length);
    batch.position(batch.position() + length);
    return bytes;
  }
}
