package io.flotilla.node.raft.storage;

import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;

/**
 * A log segment of a running replica. Unlike {@link LogSegmentParser}, it is verified as a stream,
 * because Ratis may truncate the file meanwhile.
 *
 * @param last {@link Long#MAX_VALUE} for the open segment
 */
public record SegmentFile(Path file, long first, long last) {
  private static final Pattern NAME = Pattern.compile("log_(?:inprogress_)?(\\d+)(?:-(\\d+))?");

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
