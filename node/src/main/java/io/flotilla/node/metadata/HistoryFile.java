package io.flotilla.node.metadata;

import io.flotilla.proto.history.StoredHistory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Reads and writes {@code node.history}, whose format is documented in history.proto. */
public final class HistoryFile {
  public static final String NAME = "node.history";

  private HistoryFile() {}

  /** Returns the history: the default instance if there is no file, and null if it is damaged. */
  public static @Nullable StoredHistory read(Path directory) throws IOException {
    Path file = directory.resolve(NAME);
    if (Files.notExists(file)) {
      return StoredHistory.getDefaultInstance();
    }
    ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(file));
    return bytes.remaining() > Integer.BYTES && bytes.getInt() == checksum(bytes.slice())
        ? StoredHistory.parseFrom(bytes)
        : null;
  }

  /** Replaces the file atomically and durably. */
  public static void write(Path directory, StoredHistory history) throws IOException {
    byte[] body = history.toByteArray();
    ByteBuffer bytes = ByteBuffer.allocate(Integer.BYTES + body.length);
    bytes.putInt(checksum(ByteBuffer.wrap(body))).put(body);
    IdentityFile.writeAtomically(
        directory.resolve(NAME), directory.resolve(NAME + ".new"), bytes.array());
  }

  private static int checksum(ByteBuffer body) {
    CRC32C crc = new CRC32C();
    crc.update(body);
    return (int) crc.getValue();
  }
}
