package io.flotilla.node.rdbimport;

import org.jspecify.annotations.Nullable;

/** Loads the function libraries found in a file. */
@FunctionalInterface
public interface LibraryLoader {
  /**
   * Loads one library and returns when done.
   *
   * @return the reason it was skipped, or null if it was loaded
   * @throws ImportException if the cluster does not respond
   */
  @Nullable String load(byte[] source);
}
