package io.flotilla.statemachine.modules.json.path;

import io.flotilla.statemachine.modules.json.document.PackedNode;
import org.jspecify.annotations.Nullable;

/** Selects members of a container. Negative indexes count from the end. */
sealed interface Selector {
  record Name(PackedNode name) implements Selector {}

  record Index(long index) implements Selector {}

  record Wildcard() implements Selector {}

  record Slice(@Nullable Long start, @Nullable Long end, long step) implements Selector {}

  record Filter(Condition condition) implements Selector {}
}
