package io.flotilla.node.rdbimport;

import java.util.List;

/** Receives a file's AUX fields and imports those that hold cluster-wide state. */
@FunctionalInterface
public interface ClusterStateImporter {
  /** The kind of state that a field held. */
  enum Kind {
    /** Not cluster-wide state. */
    NONE,
    SETTING,
    /** A setting that CONFIG SET would reject in this cluster. It was not imported. */
    REJECTED_SETTING,
    USER,
    LIBRARY,
    SEARCH_INDEX
  }

  /** Imports a field and returns when done. */
  Kind importField(String name, byte[] value);

  /**
   * Waits until all nodes enforce the imported users. Returns the names of the nodes that did not
   * confirm.
   */
  default List<String> awaitUsers() {
    return List.of();
  }
}
