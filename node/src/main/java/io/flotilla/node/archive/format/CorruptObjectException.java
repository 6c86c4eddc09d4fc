package io.flotilla.node.archive.format;

import java.io.IOException;

/** An object of the archive is damaged, or has a format that this release cannot read. */
public final class CorruptObjectException extends IOException {
  private static final long serialVersionUID = 1;

  /** The problem continues the sentence, for example "has a wrong checksum". */
  public CorruptObjectException(String key, String problem) {
    super("the archive's object " + key + " " + problem);
  }
}
