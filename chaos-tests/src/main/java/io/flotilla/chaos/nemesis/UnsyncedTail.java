package io.flotilla.chaos.nemesis;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.function.IntPredicate;

/**
 * The part of an open log segment that no fsync has covered, as recorded by the instrumented node.
 *
 * @param syncedBytes the length of the durable prefix
 * @param isStalled whether the writer is blocked in a stalled fsync
 */
record UnsyncedTail(Path segment, int syncedBytes, boolean isStalled) {
  private static final int PATH_OFFSET = Long.BYTES + 1;

  /** The effect of a power loss on a tail. */
  enum Outcome {
    INTACT,
    /** The end of the tail, or all of it, is lost. */
    DROPPED,
    /** A block reached the disk although an earlier one did not. */
    REORDERED
  }

  static UnsyncedTail read(Path record) throws IOException {
    byte[] bytes = Files.readAllBytes(record);
    return new UnsyncedTail(
        Path.of(new String(bytes, PATH_OFFSET, bytes.length - PATH_OFFSET, StandardCharsets.UTF_8)),
        Math.toIntExact(ByteBuffer.wrap(bytes).getLong()),
        bytes[Long.BYTES] == 1);
  }

  /**
   * Reverts blocks to their content at the last fsync, which is zeros beyond the synced prefix.
   *
   * @param isLost takes the number of a block within the tail, from 0
   */
  Outcome lose(int blockBytes, IntPredicate isLost) throws IOException {
    if (!Files.exists(segment)) {
      return Outcome.INTACT; // It was fsynced and closed, or removed.
    }
    byte[] bytes = Files.readAllBytes(segment);
    int end = bytes.length;
    while (end > syncedBytes && bytes[end - 1] == 0) {
      end--;
    }
    Outcome outcome = Outcome.INTACT;
    int from = syncedBytes;
    for (int block = 0; from < end; block++) {
      int to = Math.min(end, from - from % blockBytes + blockBytes);
      if (isLost.test(block)) {
        Arrays.fill(bytes, from, to, (byte) 0);
        outcome = outcome == Outcome.INTACT ? Outcome.DROPPED : outcome;
      } else if (outcome == Outcome.DROPPED) {
        outcome = Outcome.REORDERED;
      }
      from = to;
    }
    if (outcome != Outcome.INTACT) {
      Files.write(segment, bytes);
    }
    return outcome;
  }
}
