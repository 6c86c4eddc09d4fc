package io.flotilla.node.loading;

import org.jspecify.annotations.Nullable;

/** Takes the libraries of functions that stand in a file. */
@FunctionalInterface
public interface LibraryLoader {
  /**
   * Takes one; done when this returns.
   *
   * @return why it is left out; null if it is not
   * @throws LoadException if the cluster does not answer
   */
  @Nullable String take(byte[] text);
}
