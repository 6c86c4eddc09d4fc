package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Checks that the disk has enough free space to persist a replica's term and vote.
 *
 * <p>A failed write of them halts the node. So without free space a replica neither requests nor
 * grants votes and accepts no new leader; it resumes once space is available.
 */
public final class VoteFileSpaceCheck {
  /**
   * The vote file is a few hundred bytes; the rest allows for other writers filling the disk
   * meanwhile.
   */
  static final long MIN_FREE_BYTES = 8L << 20;

  private final Path directory;

  public VoteFileSpaceCheck(Path directory) {
    this.directory = directory;
  }

  /**
   * Checks that the disk has enough free space to store a vote.
   *
   * @throws IOException if the disk is too full
   */
  public void require() throws IOException {
    FileStore store = Files.getFileStore(directory);
    if (!isEnough(store.getTotalSpace(), store.getUsableSpace())) {
      throw new IOException("the disk of " + directory + " is full: cannot persist a vote");
    }
  }

  /** A file store that does not report its size is assumed to have space. */
  static boolean isEnough(long totalBytes, long freeBytes) {
    return totalBytes <= 0 || freeBytes >= MIN_FREE_BYTES;
  }
}
