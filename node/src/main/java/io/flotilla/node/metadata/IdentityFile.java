package io.flotilla.node.metadata;

import com.google.protobuf.InvalidProtocolBufferException;
import io.flotilla.proto.identity.NodeIdentity;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Objects;
import java.util.zip.CRC32C;

/**
 * Reads and writes {@code node.identity}, which identifies the directory's owner.
 *
 * <p>The file is written to a temporary file, fsynced, and renamed over the old one, and then the
 * directory is fsynced, so a crash leaves either the old or the new version. The format is
 * documented in identity.proto. A file that does not decode exactly is rejected.
 */
final class IdentityFile {
  private IdentityFile() {}

  static final String NAME = "node.identity";
  static final int FORMAT = 2;

  private static final String TEMPORARY = NAME + ".new";
  private static final int MAGIC = 0x464C4944; // FLID
  private static final int HEADER_BYTES = 10;
  private static final int TRAILER_BYTES = 4;

  static byte[] encode(NodeIdentity identity) {
    byte[] body = identity.toByteArray();
    ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES + body.length + TRAILER_BYTES);
    // A version that reads only format 1 would use the original's addresses in a detached copy.
    int format = identity.getMembership().hasDetached() ? FORMAT : 1;
    out.putInt(MAGIC).putShort((short) format).putInt(body.length).put(body);
    out.putInt(crc(out.array(), HEADER_BYTES + body.length));
    return out.array();
  }

  static NodeIdentity decode(Path directory, byte[] bytes) throws UnusableDirectoryException {
    if (bytes.length < HEADER_BYTES + TRAILER_BYTES) {
      throw damaged(directory, "has only " + bytes.length + " bytes");
    }
    ByteBuffer in = ByteBuffer.wrap(bytes);
    if (in.getInt() != MAGIC) {
      throw damaged(directory, "does not start with FLID");
    }
    // Every format ends with this checksum, so a damaged format number is not taken for a newer
    // one.
    int checked = bytes.length - TRAILER_BYTES;
    if (in.getInt(checked) != crc(bytes, checked)) {
      throw damaged(directory, "has a checksum mismatch");
    }
    int format = Short.toUnsignedInt(in.getShort());
    if (format > FORMAT) {
      throw new UnusableDirectoryException(
          directory,
          NAME
              + " has format "
              + format
              + ", written by a newer Flotilla; this version reads up to format "
              + FORMAT
              + ". Start the newer version");
    }
    int length = in.getInt();
    if (length != checked - HEADER_BYTES) {
      throw damaged(directory, "has a length mismatch");
    }
    try {
      return NodeIdentity.parseFrom(ByteBuffer.wrap(bytes, HEADER_BYTES, length));
    } catch (InvalidProtocolBufferException e) {
      throw damaged(directory, "cannot be read: " + e.getMessage());
    }
  }

  private static UnusableDirectoryException damaged(Path directory, String problem) {
    return new UnusableDirectoryException(
        directory,
        NAME
            + " "
            + problem
            + ". Without it the node could vote twice in a term, so it must not use this"
            + " directory. Move the directory aside, start the node with an empty data"
            + " directory, and run \"flotilla node replace\"");
  }

  private static int crc(byte[] bytes, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, length);
    return (int) crc.getValue();
  }

  static void write(Path directory, NodeIdentity identity) throws IOException {
    writeAtomically(directory.resolve(NAME), directory.resolve(TEMPORARY), encode(identity));
  }

  /**
   * Replaces a file atomically and durably: readers see either the complete new content or the old.
   */
  static void writeAtomically(Path file, Path temporary, byte[] content) throws IOException {
    try (FileChannel out =
        FileChannel.open(
            temporary,
            StandardOpenOption.CREATE,
            StandardOpenOption.WRITE,
            StandardOpenOption.TRUNCATE_EXISTING)) {
      ByteBuffer bytes = ByteBuffer.wrap(content);
      while (bytes.hasRemaining()) {
        out.write(bytes);
      }
      out.force(true);
    }
    Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
    syncDirectory(Objects.requireNonNull(file.toAbsolutePath().getParent()));
  }

  static void syncDirectory(Path directory) throws IOException {
    try (FileChannel channel = FileChannel.open(directory, StandardOpenOption.READ)) {
      channel.force(true);
    }
  }

  static boolean isOwn(String fileName) {
    return fileName.equals(NAME) || fileName.equals(TEMPORARY);
  }
}
