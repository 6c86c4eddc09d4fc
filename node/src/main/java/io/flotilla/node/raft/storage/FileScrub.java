package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;

/**
 * Reads files for the scrub, and rewrites small ones whose content is known. Reads bypass the page
 * cache where possible, because a cached copy hides damage on the disk.
 *
 * <p>Not thread-safe, and only one stream may be open at a time.
 */
public final class FileScrub {
  private static final int BUFFER_BYTES = 256 << 10;

  /** Limits the read rate. */
  @FunctionalInterface
  public interface Throttle {
    /** Waits after a read of this size; may throw an unchecked exception to end the scrub. */
    void afterRead(int bytes);
  }

  /** Receives what the scrub finds. */
  public interface Listener {
    void damaged(Path file, String problem);

    /** Called for a file that was verified or repaired. */
    void intact(Path file);
  }

  /** Writes a file again from memory. */
  @FunctionalInterface
  public interface Rewrite {
    void run() throws IOException;
  }

  private final Throttle throttle;
  private final Listener listener;
  private final ByteBuffer buffer = JournalFile.allocate(BUFFER_BYTES);

  public FileScrub(Throttle throttle, Listener listener) {
    this.throttle = throttle;
    this.listener = listener;
  }

  /** Opens a large file, which is read at the limited rate. */
  public InputStream open(Path file) throws IOException {
    return new UncachedInput(file, throttle);
  }

  /** Reads the start of a file at full speed, because callers hold locks; empty if that fails. */
  byte[] head(Path file, int bytes) {
    try (InputStream in = new UncachedInput(file, read -> {})) {
      return in.readNBytes(bytes);
    } catch (IOException e) {
      return new byte[0]; // The caller reports and rewrites it, like a file with wrong content.
    }
  }

  /** Rewrites a small file unless it has this content. The caller must exclude other writers. */
  public void restore(Path file, byte[] content, Rewrite rewrite) throws IOException {
    if (Arrays.equals(head(file, content.length + 1), content)) {
      listener.intact(file);
    } else {
      rewrite(file, rewrite);
    }
  }

  void restore(Path file, byte[] content) throws IOException {
    restore(file, content, () -> DurableFiles.replace(file, ByteBuffer.wrap(content)));
  }

  void rewrite(Path file, Rewrite rewrite) throws IOException {
    listener.damaged(file, "the file is unreadable or differs from what was written");
    rewrite.run();
    listener.intact(file);
  }

  private final class UncachedInput extends InputStream {
    private final FileChannel channel;
    private final Throttle rate;
    private boolean ended;

    UncachedInput(Path file, Throttle rate) throws IOException {
      this.channel = JournalFile.openDirect(FileOpener.SYSTEM, file, StandardOpenOption.READ);
      this.rate = rate;
      buffer.limit(0);
    }

    private boolean fill() throws IOException {
      if (!buffer.hasRemaining() && !ended) {
        int read = channel.read(buffer.clear());
        buffer.flip();
        ended = read <= 0 || read % JournalFile.BLOCK_BYTES != 0; // Direct reads must be aligned.
        rate.afterRead(buffer.remaining());
      }
      return buffer.hasRemaining();
    }

    @Override
    public int read() throws IOException {
      return fill() ? buffer.get() & 0xFF : -1;
    }

    @Override
    public int read(byte[] into, int offset, int length) throws IOException {
      if (length > 0 && !fill()) {
        return -1;
      }
      int count = Math.min(length, buffer.remaining());
      buffer.get(into, offset, count);
      return count;
    }

    @Override
    public void close() throws IOException {
      channel.close();
    }
  }
}
