package io.flotilla.node.raft.storage;

import io.flotilla.node.consensus.GroupId;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Thrown when a replica's files do not match what this node acknowledged, so the replica must not
 * start.
 *
 * <p>Nothing was changed on disk. The message names the group, the file, the problem and the fix:
 * the other replicas have the data, and a voter that lost data must not rejoin under its old id.
 */
public final class CorruptStorageException extends IOException {
  private static final long serialVersionUID = 1;

  private final String finding;

  CorruptStorageException(GroupId group, Path file, String problem) {
    super(
        "group "
            + group
            + ": "
            + file
            + ": "
            + problem
            + ". This replica may lack acknowledged writes and must not vote again; nothing was changed. The other replicas have the"
            + " data: start this node with an empty data directory and run \"flotilla"
            + " node replace\". Keep the old directory until that has succeeded");
    this.finding = file + ": " + problem;
  }

  /** Combines the messages of several groups. */
  CorruptStorageException(String message) {
    super(message);
    this.finding = message;
  }

  /** The file and its problem, without advice. */
  String finding() {
    return finding;
  }
}
