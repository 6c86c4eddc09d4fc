package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;

/** Inspects the header of a {@link JournalFile} for tests of other packages. */
public final class JournalHeaders {
  private static final int ID_OFFSET = 8;
  private static final int POSITION_OFFSET = 16;
  private static final int DURABLE_END_OFFSET = JournalFile.FRAME_BYTES + Long.BYTES;
  private static final int RING_OFFSET = 2 * JournalFile.BLOCK_BYTES;

  private JournalHeaders() {}

  /** Whether every batch is recorded as durable, so that no damage can pass for a torn write. */
  public static boolean coversAllBatches(Path journal) throws IOException {
    ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(journal));
    long id = bytes.getLong(ID_OFFSET);
    long end = 0;
    for (int slot = 0; slot < RING_OFFSET; slot += JournalFile.BLOCK_BYTES) {
      if (bytes.getLong(slot + ID_OFFSET) == id) {
        end = Math.max(end, bytes.getLong(slot + DURABLE_END_OFFSET));
      }
    }
    int next = RING_OFFSET + (int) (end % (bytes.limit() - RING_OFFSET));
    return bytes.getLong(next + ID_OFFSET) != id || bytes.getLong(next + POSITION_OFFSET) != end;
  }
}
