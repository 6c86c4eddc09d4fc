package io.flotilla.node.search;

import io.flotilla.node.session.SessionFeature;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Detects that a client has given up on its search.
 *
 * <p>A client that closes its socket looks like one that only ends its input and still reads. The
 * second kind does so right after its last command. Confined to the connection's loop, except for
 * {@link #getAsBoolean}.
 */
final class Abandonment implements SessionFeature, BooleanSupplier {
  /** Input that ends this long after a search began means that the client has timed out. */
  static final Duration MIN_WAIT = Duration.ofMillis(200);

  private final LongSupplier nanoTime;
  private final BooleanSupplier isDraining;
  private long startNanos;
  private volatile boolean isAbandoned;

  Abandonment(LongSupplier nanoTime, BooleanSupplier isDraining) {
    this.isDraining = isDraining;
    this.nanoTime = nanoTime;
  }

  /** Records the start of the connection's next search. A transaction continues after a close. */
  Abandonment begin(boolean isClosed) {
    startNanos = nanoTime.getAsLong();
    isAbandoned = isClosed;
    return this;
  }

  @Override
  public void inputEnded() {
    isAbandoned |=
        !isDraining.getAsBoolean() && nanoTime.getAsLong() - startNanos >= MIN_WAIT.toNanos();
  }

  @Override
  public void closed() {
    isAbandoned = true;
  }

  @Override
  public boolean getAsBoolean() {
    return isAbandoned;
  }
}
