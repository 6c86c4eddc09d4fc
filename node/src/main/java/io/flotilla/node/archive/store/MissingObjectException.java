package io.flotilla.node.archive.store;

import java.io.IOException;

/** The store is reachable, but has no object with the requested key. */
public final class MissingObjectException extends IOException {
  private static final long serialVersionUID = 1;

  public MissingObjectException(String key) {
    super("the archive's object " + key + " is missing");
  }
}
