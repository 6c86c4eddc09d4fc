package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Opens the journal's files and the log segments. Tests substitute a disk that loses power. */
@FunctionalInterface
interface FileOpener {
  FileOpener SYSTEM = FileChannel::open;

  FileChannel open(Path file, OpenOption... options) throws IOException;

  /** Makes creations, renames and deletions in a directory durable. */
  default void syncDirectory(Path directory) throws IOException {
    try (FileChannel channel = open(directory, StandardOpenOption.READ)) {
      channel.force(true);
    }
  }
}
