package io.flotilla.node.archive.format;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Parser;
import io.flotilla.node.archive.store.ArchiveStore;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.zip.CRC32C;
import java.util.zip.DataFormatException;
import java.util.zip.Deflater;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.Inflater;

/**
 * Writes and reads objects in the archive's envelope: the magic number, the format version, the
 * content's length, the deflated content, and a CRC32C of the key and all of those. Including the
 * key detects an object that was copied or renamed.
 */
public final class ArchiveObjects {
  /** Writers end a snapshot part or a log segment at this size. */
  public static final int SPLIT_BYTES = 16 << 20;

  /** A log segment can exceed {@link #SPLIT_BYTES} by one entry. */
  private static final int MAX_CONTENT_BYTES = 1 << 30;

  private static final int MAGIC = 0x464c4152; // "FLAR"
  private static final int VERSION = 1;
  private static final int HEADER_BYTES = 3 * Integer.BYTES;
  private static final int BUFFER_BYTES = 64 * 1024;

  private ArchiveObjects() {}

  public static void write(ArchiveStore store, String key, byte[] content) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.write(
        ByteBuffer.allocate(HEADER_BYTES)
            .putInt(MAGIC)
            .putInt(VERSION)
            .putInt(content.length)
            .array());
    Deflater deflater = new Deflater(Deflater.BEST_SPEED);
    try (DeflaterOutputStream deflating = new DeflaterOutputStream(out, deflater, BUFFER_BYTES)) {
      deflating.write(content);
    } finally {
      deflater.end();
    }
    out.write(new byte[Integer.BYTES]);
    byte[] object = out.toByteArray();
    ByteBuffer.wrap(object).putInt(object.length - Integer.BYTES, checksum(key, object));
    store.put(key, object);
  }

  /**
   * Returns an object's content.
   *
   * @throws CorruptObjectException if the object is damaged or from a newer release
   */
  public static byte[] read(ArchiveStore store, String key) throws IOException {
    byte[] object = store.get(key);
    ByteBuffer buffer = ByteBuffer.wrap(object);
    if (object.length < HEADER_BYTES + Integer.BYTES || buffer.getInt() != MAGIC) {
      throw new CorruptObjectException(key, "is truncated or was not written by Flotilla");
    }
    if (buffer.getInt(object.length - Integer.BYTES) != checksum(key, object)) {
      throw new CorruptObjectException(key, "is corrupt: its checksum is wrong");
    }
    int version = buffer.getInt();
    if (version != VERSION) {
      throw new CorruptObjectException(
          key, "has format version " + version + "; use a newer release");
    }
    int length = buffer.getInt();
    if (length < 0 || length > MAX_CONTENT_BYTES) {
      throw new CorruptObjectException(key, "is corrupt: its length is invalid");
    }
    return inflate(key, buffer.limit(object.length - Integer.BYTES), length);
  }

  /** Returns the message that is an object's content. */
  public static <T> T read(ArchiveStore store, String key, Parser<T> parser) throws IOException {
    try {
      return parser.parseFrom(read(store, key));
    } catch (InvalidProtocolBufferException e) {
      throw new CorruptObjectException(key, "is corrupt: " + e.getMessage());
    }
  }

  private static byte[] inflate(String key, ByteBuffer deflated, int length) throws IOException {
    byte[] content = new byte[length];
    Inflater inflater = new Inflater();
    try {
      inflater.setInput(deflated);
      if (inflater.inflate(content) != length) {
        throw new CorruptObjectException(key, "is corrupt: its content is too short");
      }
      if (inflater.inflate(new byte[1]) > 0) {
        throw new CorruptObjectException(key, "is corrupt: its content is too long");
      }
      return content;
    } catch (DataFormatException e) {
      throw new CorruptObjectException(key, "is corrupt: " + e.getMessage());
    } finally {
      inflater.end();
    }
  }

  private static int checksum(String key, byte[] object) {
    CRC32C crc = new CRC32C();
    crc.update(key.getBytes(StandardCharsets.UTF_8));
    crc.update(object, 0, object.length - Integer.BYTES);
    return (int) crc.getValue();
  }
}
