package io.flotilla.node.rdbimport;

import org.jspecify.annotations.Nullable;

/** Creates the search indexes of a backup. */
@FunctionalInterface
public interface IndexLoader {
  /** The AUX field that holds one serialized {@code SearchIndex}, without its ID. */
  String AUX_FIELD = "flotilla-search-index";

  /**
   * Creates the index of one such field, with its aliases.
   *
   * @return the reason it was skipped, or null if it was created
   * @throws ImportException if the cluster does not respond
   */
  @Nullable String load(byte[] field);
}
