package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongConsumer;

/**
 * Frees a large snapshot in steps. A file system that frees and discards gigabytes in one
 * transaction delays every fsync on the disk meanwhile.
 */
final class SnapshotDeletion {
  /** About the size of a log segment, which is freed within tens of milliseconds. */
  static final long STEP_BYTES = 16 << 20;

  private SnapshotDeletion() {}

  /** Deletes any file, if it exists. A reader of a large snapshot may see it end early. */
  static void delete(Path file) throws IOException {
    delete(file, LockSupport::parkNanos);
  }

  /**
   * @param pause receives the duration of each step, in nanoseconds
   */
  static void delete(Path file, LongConsumer pause) throws IOException {
    try {
      if (isLastLinkOfLargeSnapshot(file)) {
        deleteInSteps(file, pause);
      } else {
        Files.delete(file);
      }
    } catch (NoSuchFileException e) {
      // Another thread has deleted it.
    }
  }

  /** A backup reads a snapshot through a second link. */
  private static boolean isLastLinkOfLargeSnapshot(Path file) throws IOException {
    return file.getFileName().toString().startsWith("snapshot.")
        && Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
        && Files.size(file) > 2 * STEP_BYTES
        && Files.isWritable(file)
        && file.getFileSystem().supportedFileAttributeViews().contains("unix")
        && Files.getAttribute(file, "unix:nlink").equals(1);
  }

  private static void deleteInSteps(Path file, LongConsumer pause) throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      Files.delete(file);
      DurableFiles.syncDirectory(DurableFiles.parent(file)); // A crash must leave no partial file.
      for (long size = channel.size() - STEP_BYTES; size > 0; size -= STEP_BYTES) {
        long startNanos = System.nanoTime();
        channel.truncate(size).force(true);
        pause.accept(System.nanoTime() - startNanos);
      }
    }
  }
}
