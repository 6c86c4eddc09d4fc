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

  private static final long NO_TRANSACTION = -1;

  private final LongSupplier nanoTime;
  private final BooleanSupplier isDraining;
  private long startNanos;
  private long transaction = NO_TRANSACTION;
  private volatile boolean isAbandoned;

  Abandonment(LongSupplier nanoTime, BooleanSupplier isDraining) {
    this.isDraining = isDraining;
    this.nanoTime = nanoTime;
  }

  /** Records the start of the connection's next search. */
  Abandonment begin(boolean isClosed) {
    startNanos = nanoTime.getAsLong();
    transaction = NO_TRANSACTION;
    isAbandoned = isClosed;
    return this;
  }

  /**
   * Like {@link #begin}, in EXEC. The client waits for one reply to all searches of a transaction,
   * so they count as one. A transaction continues after a close.
   *
   * @param requests the connection's requests so far; none is added while EXEC runs a search
   */
  Abandonment beginInTransaction(long requests, boolean isClosed) {
    if (requests != transaction) {
      begin(isClosed);
      transaction = requests;
    }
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
