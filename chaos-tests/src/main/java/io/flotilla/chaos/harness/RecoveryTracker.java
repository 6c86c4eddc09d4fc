package io.flotilla.chaos.harness;

/**
 * Tracks whether the cluster has recovered from the last fault. The next fault does not wait for
 * that, so its outage can include the rest of an earlier restart. Times are milliseconds since the
 * start of the run. Thread-safe.
 */
final class RecoveryTracker {
  private long healedMillis;
  private boolean recovered = true;

  /** Records that a fault was healed, which may have started nodes. */
  synchronized void onHealed(long millis) {
    healedMillis = millis;
    recovered = false;
  }

  /** Records a status, unless it was requested too early to show the last fault's effects. */
  synchronized void onStatus(long requestedMillis, boolean healthy) {
    if (requestedMillis > healedMillis) {
      recovered = healthy;
    }
  }

  synchronized boolean hasRecovered() {
    return recovered;
  }
}
