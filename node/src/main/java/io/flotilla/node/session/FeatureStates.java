package io.flotilla.node.session;

import java.util.Arrays;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The per-feature state of one session. Most sessions have none and the rest a handful, so lookup
 * is linear. Thread-safe.
 */
final class FeatureStates {
  private static final SessionFeature[] NONE = {};

  private volatile SessionFeature[] states = NONE;

  <T extends SessionFeature> @Nullable T find(Class<T> type) {
    for (SessionFeature each : states) {
      if (type.isInstance(each)) {
        return type.cast(each);
      }
    }
    return null;
  }

  synchronized <T extends SessionFeature> T add(T state) {
    SessionFeature[] old = states;
    SessionFeature[] grown = Arrays.copyOf(old, old.length + 1);
    grown[old.length] = state;
    states = grown;
    return state;
  }

  long heldBytes() {
    long bytes = 0;
    for (SessionFeature each : states) {
      bytes += each.heldBytes();
    }
    return bytes;
  }

  void forEach(Consumer<SessionFeature> action) {
    for (SessionFeature each : states) {
      action.accept(each);
    }
  }
}
