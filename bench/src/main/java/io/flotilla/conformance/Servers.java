package io.flotilla.conformance;

import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Provides the server for each run of a file: a shared one, or a new one for files in {@link
 * Units#ISOLATED}.
 */
final class Servers implements AutoCloseable {
  private final Supplier<ServerUnderTest> start;
  private @Nullable ServerUnderTest shared;

  /** Resolved only once, because a file may leave the server paused. */
  private @Nullable Endpoint sharedEndpoint;

  Servers(Supplier<ServerUnderTest> start) {
    this.start = start;
  }

  /** Returns the server for one run. The caller must close it. */
  ServerUnderTest forRunOf(String unit) {
    if (Units.ISOLATED.contains(unit)) {
      close();
      return start.get();
    }
    if (shared == null) {
      shared = start.get();
      sharedEndpoint = shared.endpoint();
    }
    Endpoint endpoint = Objects.requireNonNull(sharedEndpoint);
    ServerUnderTest server = shared;
    return new ServerUnderTest() {
      @Override
      public Endpoint endpoint() {
        return endpoint;
      }

      @Override
      public long coordinatedRequests() {
        return server.coordinatedRequests();
      }
    };
  }

  @Override
  public void close() {
    if (shared != null) {
      shared.close();
      shared = null;
    }
  }
}
