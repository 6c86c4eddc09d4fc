package io.flotilla.statemachine.modules.json.document;

import org.jspecify.annotations.Nullable;

/** A member of an object, or an element of an array, which has no name. */
record Member(@Nullable PackedNode name, JsonNode value) {
  long size() {
    return (name == null ? 0 : name.size()) + value.size();
  }

  /** Includes the colon, and one comma. */
  long textLength() {
    return (name == null ? 0 : name.textLength() + 1) + value.textLength() + 1;
  }
}
