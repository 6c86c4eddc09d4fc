package io.flotilla.node.loading;

import java.util.List;

/** Hears what a file says about itself, and takes over what the whole cluster shares. */
@FunctionalInterface
public interface SharedState {
  /** What a field was. */
  enum Kind {
    /** Nothing that a cluster shares. */
    NONE,
    SETTING,
    USER,
    LIBRARY
  }

  /** Takes a field; done when this returns. */
  Kind take(String name, byte[] value);

  /** Waits until all nodes obey the users that were taken; the names of those that stay silent. */
  default List<String> awaitUsers() {
    return List.of();
  }
}
