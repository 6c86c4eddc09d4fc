package io.flotilla.statemachine.modules.json.path;

import io.flotilla.statemachine.modules.json.document.JsonNode;
import org.jspecify.annotations.Nullable;

/** A value that a path selected, and its location. Equal only to itself. */
public final class Match {
  private final JsonNode node;
  private final @Nullable Match parent;
  private final int position;

  Match(JsonNode node, @Nullable Match parent, int position) {
    this.node = node;
    this.parent = parent;
    this.position = position;
  }

  /** The value. */
  public JsonNode node() {
    return node;
  }

  /** The container of the value; null for the root. */
  public @Nullable Match parent() {
    return parent;
  }

  /** The position of the value in its container. */
  public int position() {
    return position;
  }

  /** The number of containers around the value. */
  public int depth() {
    int depth = 0;
    for (Match outer = parent; outer != null; outer = outer.parent) {
      depth++;
    }
    return depth;
  }
}
