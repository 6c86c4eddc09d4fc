package io.flotilla.node.guards;

import java.io.IOException;

/** The file system of a data directory. One thread at a time calls it, and it may block. */
@FunctionalInterface
public interface Volume {
  /**
   * One measurement. As in df, blocks that the file system reserves are neither used nor free.
   *
   * @param type the kind of file system, such as ext4
   */
  record Space(String type, long totalBytes, long usedBytes, long freeBytes) {}

  Space measure() throws IOException;
}
