package io.flotilla.node.raft.storage;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedOutputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;

/**
 * A log segment of a running replica. Unlike {@link LogSegmentParser}, it is verified as a stream,
 * because Ratis may truncate the file meanwhile.
 *
 * @param last {@link Long#MAX_VALUE} for the open segment
 */
public record SegmentFile(Path file, long first, long last) {
  private static final Pattern NAME = Pattern.compile("log_(?:inprogress_)?(\\d+)(?:-(\\d+))?");
  private static final int READ_BUFFER_BYTES = 64 << 10;

  /** The replica's segments, in no particular order. */
  public static List<SegmentFile> list(GroupDirectory directory) throws IOException {
    List<SegmentFile> found = new ArrayList<>();
    for (Path file : DurableFiles.list(directory.log())) {
      Matcher name = NAME.matcher(file.getFileName().toString());
      if (name.matches()) {
        long last = name.group(2) == null ? Long.MAX_VALUE : Long.parseLong(name.group(2));
        found.add(new SegmentFile(file, Long.parseLong(name.group(1)), last));
      }
    }
    return found;
  }

  public boolean isOpen() {
    return last == Long.MAX_VALUE;
  }

  /**
   * Streams a closed segment's entries from this index on, until {@code more} returns false.
   *
   * @return the last result of {@code more}
   */
  public boolean read(long from, Predicate<LogEntryProto> more) throws IOException {
    try (DataInputStream in =
        new DataInputStream(
            new BufferedInputStream(Files.newInputStream(file), READ_BUFFER_BYTES))) {
      in.skipNBytes(LogSegmentParser.HEADER_BYTES);
      for (long index = first; index <= last; index++) {
        int length = CodedInputStream.readRawVarint32(in.readUnsignedByte(), in);
        if (index < from) {
          in.skipNBytes((long) length + Integer.BYTES);
        } else if (!more.test(readEntry(in, length, index))) {
          return false;
        }
      }
      return true;
    } catch (EOFException | NoSuchFileException e) {
      throw new IOException("log segment " + file + " was purged or is incomplete", e);
    }
  }

  private LogEntryProto readEntry(DataInputStream in, int length, long index) throws IOException {
    if (length >= 0
        && length <= LogSegmentParser.MAX_ENTRY_BYTES + LogSegmentParser.ENTRY_ENVELOPE_BYTES) {
      int prefixBytes = CodedOutputStream.computeUInt32SizeNoTag(length);
      byte[] record = new byte[prefixBytes + length + Integer.BYTES];
      CodedOutputStream.newInstance(record).writeUInt32NoTag(length);
      in.readFully(record, prefixBytes, length + Integer.BYTES);
      if (new LogSegmentParser(ByteBuffer.wrap(record)).recordEnd(0, index) >= 0) {
        CodedInputStream entry =
            UnsafeByteOperations.unsafeWrap(record, prefixBytes, length).newCodedInput();
        entry.enableAliasing(true);
        return LogEntryProto.parseFrom(entry);
      }
    }
    throw new IOException("entry " + index + " in " + file + " is damaged");
  }

  /** Throws unless the segment's entries up to this index are intact. */
  public void verify(FileScrub scrub, long upTo) throws IOException {
    if (upTo < first) {
      return;
    }
    CRC32C crc = new CRC32C();
    long index = first;
    try (DataInputStream in = new DataInputStream(new CheckedInputStream(scrub.open(file), crc))) {
      byte[] header = in.readNBytes(LogSegmentParser.HEADER_BYTES);
      if (!new LogSegmentParser(ByteBuffer.wrap(header)).startsWithHeader()) {
        throw new IOException("invalid log segment header");
      }
      for (; index <= Math.min(last, upTo); index++) {
        crc.reset();
        in.skipNBytes(CodedInputStream.readRawVarint32(in.readUnsignedByte(), in));
        int computed = (int) crc.getValue();
        if (in.readInt() != computed) {
          throw new IOException("the checksum of entry " + index + " does not match");
        }
      }
    } catch (EOFException e) {
      throw new IOException("entry " + index + " is missing or incomplete", e);
    }
  }
}
