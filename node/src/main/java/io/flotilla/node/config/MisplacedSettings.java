package io.flotilla.node.config;

import org.jspecify.annotations.Nullable;

/** Recognizes names that are not node settings but have a meaning elsewhere. */
@FunctionalInterface
public interface MisplacedSettings {
  MisplacedSettings NONE = name -> null;

  /** Returns a sentence that says what to do instead, or null if the name is unknown. */
  @Nullable String advice(String name);
}
