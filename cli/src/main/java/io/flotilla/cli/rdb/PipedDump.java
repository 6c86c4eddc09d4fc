package io.flotilla.cli.rdb;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;

/**
 * A dump read from a pipe. Unacknowledged bytes (a few megabytes, or one large value and about 128
 * MiB after it) stay buffered so that they can be resent to another node after a failure.
 */
public final class PipedDump implements DumpSource {
  private InputStream in;
  private final ArrayDeque<byte[]> buffered = new ArrayDeque<>();
  private long bufferStart;
  private long bufferEnd;
  private boolean ended;

  public PipedDump(InputStream in) {
    this.in = in;
  }

  @Override
  public ByteBuffer read(long offset, int maxBytes) {
    if (offset < bufferStart) {
      throw new CliException(
          ExitCode.PARTIALLY_APPLIED,
          "a-pipe",
          "Cannot reread data from a pipe. Save the dump to a file and restore from that.");
    }
    while (offset >= bufferEnd && !ended) {
      fill(maxBytes);
    }
    long chunkStart = bufferStart;
    for (byte[] chunk : buffered) {
      if (offset < chunkStart + chunk.length) {
        int from = (int) (offset - chunkStart);
        return ByteBuffer.wrap(chunk, from, Math.min(maxBytes, chunk.length - from)).slice();
      }
      chunkStart += chunk.length;
    }
    return ByteBuffer.allocate(0);
  }

  private void fill(int maxBytes) {
    try {
      if (bufferEnd == 0) {
        in = CompressedDump.expand(in);
      }
      byte[] chunk = in.readNBytes(maxBytes);
      ended = chunk.length < maxBytes;
      if (chunk.length > 0) {
        buffered.add(chunk);
        bufferEnd += chunk.length;
      }
    } catch (IOException e) {
      throw new CliException(
          ExitCode.PARTIALLY_APPLIED,
          "file",
          "Cannot read standard input: " + e.getMessage() + ".",
          e);
    }
  }

  @Override
  public void discardBefore(long offset) {
    while (!buffered.isEmpty() && bufferStart + buffered.getFirst().length <= offset) {
      bufferStart += buffered.removeFirst().length;
    }
  }

  @Override
  public long size() {
    return ended ? bufferEnd : 0;
  }
}
