package io.flotilla.node.raft.storage;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;

/** Thrown when access to a replica's file is denied or interrupted. The file may be intact. */
public final class InaccessibleStorageException extends IOException {
  private static final long serialVersionUID = 1;

  InaccessibleStorageException(String message, IOException cause) {
    super(message, cause);
  }

  InaccessibleStorageException(FileSystemException cause) {
    super(
        "cannot access "
            + cause.getMessage()
            + (cause instanceof AccessDeniedException ? ": permission denied" : "")
            + ". Check the owner, the permissions and the mount of the data directory",
        cause);
  }
}
