package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.WireFormat;

/**
 * Parses the bytes of a log segment, which may be torn or damaged.
 *
 * <p>A segment is the header {@code RaftLog1} followed by records: a varint length, a protobuf
 * entry, and a CRC-32C of both. The open segment is preallocated with zeros, so a sector that was
 * not written before a power loss reads as zeros after the last fsynced byte.
 */
public final class LogSegmentParser {
  /** A larger entry would delay heartbeats and fill the followers' heaps. */
  public static final int MAX_ENTRY_BYTES = 64 << 20;

  /**
   * Protobuf overhead of an entry (term, index, client id, call id, tags): under 80 bytes, rounded
   * up.
   */
  public static final int ENTRY_ENVELOPE_BYTES = 256;

  /** The log writer fsyncs after this many entries at the latest, in every release. */
  public static final int UNSYNCED_ENTRIES_MAX = 128;

  /** The smallest unit that a disk writes atomically. */
  private static final int SECTOR_BYTES = 512;

  private static final byte[] HEADER = {'R', 'a', 'f', 't', 'L', 'o', 'g', '1'};
  static final int HEADER_BYTES = HEADER.length;

  /** The longest varint of a 32-bit length. */
  private static final int LENGTH_BYTES_MAX = 5;

  private static final int CHECKSUM_BYTES = 4;

  /** The number of the field that holds the index in Ratis' log entry. */
  private static final int INDEX_FIELD = 2;

  /** The maximum framing overhead of a record. */
  static final int FRAME_BYTES_MAX = LENGTH_BYTES_MAX + CHECKSUM_BYTES;

  /** The first byte of every entry: the tag of its term. */
  private static final byte TERM_TAG = 8;

  /** An entry's term and index with their tags, and the next tag. */
  private static final int POSITION_BYTES_MAX = 23;

  /** The largest record that a node may ever have written, whatever its settings were then. */
  private static final int MAX_POSSIBLE_RECORD_BYTES = MAX_ENTRY_BYTES + ENTRY_ENVELOPE_BYTES;

  private final ByteBuffer bytes;

  LogSegmentParser(ByteBuffer bytes) {
    this.bytes = bytes;
  }

  /**
   * Whether an interrupted write explains the bad record of entry {@code index} at {@code at}.
   *
   * <p>Either the write stopped within the record, or the record overlaps a sector of zeros while
   * later sectors reached the disk (the rule of etcd's WAL). The record's length may itself be
   * damaged, so the record ends where an intact one begins.
   */
  boolean isTornAt(int at, long index) {
    int intact = findRecordFrom(at, index + 1);
    int end = Math.min(claimedEnd(at), intact);
    if (intact == bytes.limit() && bytes.get(at) != 0 && onlyZerosFrom(end)) {
      return true;
    }
    int from = at;
    while (from < end) {
      int to = Math.min(bytes.limit(), from - from % SECTOR_BYTES + SECTOR_BYTES);
      if (onlyZeros(from, to)) {
        return true;
      }
      from = to;
    }
    return false;
  }

  /** Whether a later record could only be written after entry {@code index} was fsynced. */
  boolean provesFsyncOf(int at, long index) {
    return findRecordFrom(at, index + UNSYNCED_ENTRIES_MAX) < bytes.limit();
  }

  /**
   * The offset of the first intact record after {@code at} with an index of at least {@code
   * minIndex}, or the size of the segment.
   */
  private int findRecordFrom(int at, long minIndex) {
    for (int start = at + 1; start < bytes.limit(); start++) {
      int body = start + lengthBytes(start);
      if (body < bytes.limit() && bytes.get(body) == TERM_TAG) {
        long index = indexOf(bytes.slice(body, Math.min(POSITION_BYTES_MAX, bytes.limit() - body)));
        // Every record takes at least a byte, which rules out most accidental matches without a
        // CRC.
        if (index >= minIndex && index - minIndex <= start - at && recordEnd(start, index) >= 0) {
          return start;
        }
      }
    }
    return bytes.limit();
  }

  /** The end of the record at {@code at} if it is intact and is entry {@code index}, else -1. */
  int recordEnd(int at, long index) {
    if (at >= bytes.limit() || bytes.get(at) == 0) {
      return -1;
    }
    int length = length(at);
    int body = at + lengthBytes(at);
    if (length < 0
        || length > MAX_POSSIBLE_RECORD_BYTES
        || (long) body + length + CHECKSUM_BYTES > bytes.limit()) {
      return -1;
    }
    CRC32C crc = new CRC32C();
    crc.update(bytes.slice(at, body - at + length));
    if ((int) crc.getValue() != bytes.getInt(body + length)) {
      return -1;
    }
    return indexOf(bytes.slice(body, length)) == index ? body + length + CHECKSUM_BYTES : -1;
  }

  /** The end of the record at {@code at} according to its length field, even if damaged. */
  private int claimedEnd(int at) {
    int length = length(at);
    if (length < 0 || length > MAX_POSSIBLE_RECORD_BYTES) {
      return at + 1;
    }
    return (int) Math.min(bytes.limit(), (long) at + lengthBytes(at) + length + CHECKSUM_BYTES);
  }

  /** The varint at {@code at}; -1 if it does not end. */
  private int length(int at) {
    int value = 0;
    for (int i = 0; i < LENGTH_BYTES_MAX && at + i < bytes.limit(); i++) {
      byte next = bytes.get(at + i);
      value |= (next & 0x7F) << (7 * i);
      if (next >= 0) {
        return value;
      }
    }
    return -1;
  }

  private int lengthBytes(int at) {
    int n = 1;
    while (n < LENGTH_BYTES_MAX && at + n <= bytes.limit() && bytes.get(at + n - 1) < 0) {
      n++;
    }
    return n;
  }

  /** The index in an entry's protobuf; -1 if it has none. Proto3 omits a zero. */
  private static long indexOf(ByteBuffer entry) {
    try {
      CodedInputStream in = CodedInputStream.newInstance(entry);
      long index = 0;
      for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
        if (WireFormat.getTagFieldNumber(tag) == INDEX_FIELD) {
          index = in.readUInt64();
        } else if (WireFormat.getTagFieldNumber(tag) > INDEX_FIELD) {
          break; // Fields are written in the order of their numbers: the body follows.
        } else {
          in.skipField(tag);
        }
      }
      return index;
    } catch (IOException e) {
      return -1;
    }
  }

  /** Whether the intact record at {@code at} is a configuration entry. */
  boolean isConfiguration(int at) throws IOException {
    return LogEntryProto.parseFrom(bytes.slice(at + lengthBytes(at), length(at)))
        .hasConfigurationEntry();
  }

  boolean startsWithHeader() {
    return bytes.limit() >= HEADER_BYTES
        && bytes.slice(0, HEADER_BYTES).equals(ByteBuffer.wrap(HEADER));
  }

  /** Whether the segment is a prefix of the header followed only by zeros. */
  boolean isTornHeader() {
    int i = 0;
    while (i < bytes.limit() && i < HEADER_BYTES && bytes.get(i) == HEADER[i]) {
      i++;
    }
    return onlyZerosFrom(i);
  }

  boolean onlyZerosFrom(int from) {
    return onlyZeros(from, bytes.limit());
  }

  private boolean onlyZeros(int from, int to) {
    int i = from;
    for (; i + Long.BYTES <= to; i += Long.BYTES) {
      if (bytes.getLong(i) != 0) {
        return false;
      }
    }
    for (; i < to; i++) {
      if (bytes.get(i) != 0) {
        return false;
      }
    }
    return true;
  }
}
