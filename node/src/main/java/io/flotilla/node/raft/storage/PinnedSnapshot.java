package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.LogPosition;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A snapshot file that is retained until this object is closed, regardless of newer snapshots. If
 * the process dies first, the next startup deletes it.
 */
public final class PinnedSnapshot implements AutoCloseable {
  private final LogPosition position;
  private final Path file;
  private final long bytes;

  PinnedSnapshot(LogPosition position, Path file) throws IOException {
    this.position = position;
    this.file = file;
    this.bytes = SnapshotFiles.contentBytes(file);
  }

  /** The last entry included. */
  public LogPosition position() {
    return position;
  }

  /** Size of the state machine's data. */
  public long bytes() {
    return bytes;
  }

  /** Opens the state machine's data from the start; may be called repeatedly. */
  public InputStream open() throws IOException {
    return SnapshotFiles.content(file);
  }

  @Override
  public void close() throws IOException {
    Files.deleteIfExists(file);
  }
}
