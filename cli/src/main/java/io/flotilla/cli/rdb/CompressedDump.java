package io.flotilla.cli.rdb;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.util.Arrays;
import org.apache.commons.compress.compressors.lz4.FramedLZ4CompressorInputStream;

/**
 * The RDB file in a dump that Valkey wrote with {@code rdbcompression lz4}. It is expanded while it
 * is read, and from the start again if a read goes backward, so it needs no disk space.
 *
 * <pre>
 *   "VCS" version:1 codec:1 reserved:0 kind:1  one LZ4 frame
 * </pre>
 *
 * <p>Source: pull request valkey-io/valkey 3531.
 */
final class CompressedDump {
  private static final byte[] ENVELOPE = {'V', 'C', 'S', 1, 1, 0, 1};
  private static final int BUFFER_BYTES = 64 << 10;

  private final FileChannel file;
  private final long size;
  private InputStream expanded;
  private long position;

  /** Reads the whole file, which verifies the checksums of the frame. */
  CompressedDump(FileChannel file) throws IOException {
    this.file = file;
    expanded = expand(Channels.newInputStream(file.position(0)));
    size = expanded.transferTo(OutputStream.nullOutputStream());
    position = size;
  }

  static boolean isCompressed(byte[] firstBytes) {
    return Arrays.equals(Arrays.copyOf(firstBytes, ENVELOPE.length), ENVELOPE);
  }

  /** Returns the RDB file in a dump that may be compressed. */
  static InputStream expand(InputStream dump) throws IOException {
    InputStream in = new BufferedInputStream(dump, BUFFER_BYTES);
    in.mark(ENVELOPE.length);
    if (isCompressed(in.readNBytes(ENVELOPE.length))) {
      return new FramedLZ4CompressorInputStream(in);
    }
    in.reset();
    return in;
  }

  long size() {
    return size;
  }

  /** Fills the array from this offset of the RDB file. */
  synchronized void read(long offset, byte[] bytes) throws IOException {
    if (offset < position) {
      expanded = expand(Channels.newInputStream(file.position(0)));
      position = 0;
    }
    expanded.skipNBytes(offset - position);
    new DataInputStream(expanded).readFully(bytes);
    position = offset + bytes.length;
  }
}
