package io.flotilla.chaos.ledger;

/**
 * Compares the replies of a counter that one client increments with the increments that it sent.
 * Not thread-safe.
 */
public final class IncrLedger {
  private long value;

  /** Increments since the last reply that may or may not have run. */
  private long uncertain;

  private long increments;
  private long errors;
  private long doubles;
  private long losses;

  /** Records the reply to an INCR. */
  public void incremented(long reply) {
    increments++;
    long lowest = value + 1;
    losses += Math.max(0, lowest - reply);
    doubles += Math.max(0, reply - lowest - uncertain);
    value = reply;
    uncertain = 0;
  }

  /** Records an INCR that got an error or no reply. */
  public void failed() {
    errors++;
    uncertain++;
  }

  /** The number of acknowledged increments. */
  public long increments() {
    return increments;
  }

  public long errors() {
    return errors;
  }

  /** By how much the counter exceeded the increments that were sent. */
  public long doubles() {
    return doubles;
  }

  /** By how much the counter fell short of the increments that were acknowledged. */
  public long losses() {
    return losses;
  }
}
