package io.flotilla.node.metrics;

import org.jspecify.annotations.Nullable;

/**
 * A log argument that may contain keys, values, scripts or passwords. The node's log shows it, and
 * debug bundles omit it.
 */
public record Sensitive(@Nullable Object value) {
  @Override
  public String toString() {
    return String.valueOf(value);
  }
}
