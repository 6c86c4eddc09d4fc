package io.flotilla.node.metadata;

import java.io.IOException;
import java.nio.file.Path;

/**
 * Thrown for a data directory that this node must not use; nothing in it was changed. The message
 * gives the reason and the fix.
 */
public final class UnusableDirectoryException extends IOException {
  private static final long serialVersionUID = 1L;

  public UnusableDirectoryException(Path directory, String reason) {
    super("data directory " + directory + ": " + reason);
  }
}
