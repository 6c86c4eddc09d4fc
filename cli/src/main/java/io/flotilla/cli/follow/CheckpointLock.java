package io.flotilla.cli.follow;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.PendingFile;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;

/**
 * Gives one process the use of a checkpoint, and lets a cut-over take it from a process that only
 * follows. The owner locks one byte of a file. A cut-over first locks another, which the owner
 * polls. The operating system releases the locks of a killed process.
 */
final class CheckpointLock implements AutoCloseable {
  private static final int OWNER_BYTE = 0;
  private static final int CUT_OVER_BYTE = 1;

  /** The owner holds the second byte for a moment when it polls. */
  private static final Duration POLL_COLLISION_WAIT = Duration.ofSeconds(2);

  /** The owner exits after its current round. */
  private static final Duration HAND_OVER_WAIT = Duration.ofMinutes(5);

  private final Path path;
  private final FileChannel channel;

  CheckpointLock(Path checkpoint) {
    this.path = checkpoint.resolveSibling(checkpoint.getFileName() + ".lock");
    try {
      this.channel = FileChannel.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    } catch (IOException e) {
      throw PendingFile.unwritable(checkpoint, e);
    }
  }

  void acquire(boolean forCutOver, FollowProgress progress) {
    if (forCutOver) {
      lock(CUT_OVER_BYTE, POLL_COLLISION_WAIT, progress);
    }
    lock(OWNER_BYTE, forCutOver ? HAND_OVER_WAIT : Duration.ZERO, progress);
  }

  private void lock(int position, Duration timeout, FollowProgress progress) {
    Stopwatch waiting = new Stopwatch();
    try {
      while (channel.tryLock(position, 1, false) == null) {
        if (waiting.exceeds(timeout)) {
          throw new CliException(
              ExitCode.REFUSED,
              "already-running",
              "Another `flotilla follow` is running and holds " + path + ". Stop it first.");
        }
        progress.status("waiting for the running `flotilla follow` to exit");
        Pause.of(Pause.RETRY);
      }
    } catch (IOException e) {
      throw PendingFile.unwritable(path, e);
    }
  }

  /** Whether another process is waiting to cut over. */
  boolean isWanted() {
    try (FileLock probe = channel.tryLock(CUT_OVER_BYTE, 1, false)) {
      return probe == null;
    } catch (IOException e) {
      throw PendingFile.unwritable(path, e);
    }
  }

  @Override
  public void close() {
    try {
      channel.close();
    } catch (IOException e) {
      throw PendingFile.unwritable(path, e);
    }
  }
}
