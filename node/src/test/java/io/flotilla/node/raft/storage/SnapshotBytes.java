package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.LogPosition;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.zip.CRC32C;

/** Builds a valid snapshot file in memory. */
public final class SnapshotBytes {
  private SnapshotBytes() {}

  public static byte[] of(LogPosition position, byte[] state) {
    ByteBuffer file = ByteBuffer.allocate(state.length + 40);
    file.put("FLOTSNP1".getBytes(StandardCharsets.US_ASCII));
    file.putLong(position.term()).putLong(position.index()).put(state).putLong(state.length);
    CRC32C crc = new CRC32C();
    crc.update(file.array(), 0, file.position());
    return file.putInt((int) crc.getValue())
        .put("FEND".getBytes(StandardCharsets.US_ASCII))
        .array();
  }
}
