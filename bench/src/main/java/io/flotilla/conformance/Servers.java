package io.flotilla.conformance;

import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Gives each run of a file its server: the one that files share, or a new one for {@link
 * Units#ALONE}.
 */
final class Servers implements AutoCloseable {
  private final Supplier<JudgedServer> start;
  private @Nullable JudgedServer shared;

  /** Asked once, since a file may leave the server paused. */
  private @Nullable Endpoint sharedAt;

  Servers(Supplier<JudgedServer> start) {
    this.start = start;
  }

  /** To be closed after the run. */
  JudgedServer forRunOf(String unit) {
    if (Units.ALONE.contains(unit)) {
      close();
      return start.get();
    }
    if (shared == null) {
      shared = start.get();
      sharedAt = shared.leader();
    }
    Endpoint at = Objects.requireNonNull(sharedAt);
    return () -> at;
  }

  @Override
  public void close() {
    if (shared != null) {
      shared.close();
      shared = null;
    }
  }
}
