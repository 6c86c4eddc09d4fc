package io.flotilla.chaos.witness;

import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Records all client requests of a run. Reads without a reply are skipped, because they cannot be
 * checked. Thread-safe.
 */
public final class Transcript {
  private final ConcurrentLinkedQueue<RecordedRequest> all = new ConcurrentLinkedQueue<>();

  /** Records a completed request, whatever its outcome. */
  public void add(RecordedRequest request) {
    if (request.hasReply() || request.isWrite()) {
      all.add(request);
    }
  }

  /** Returns all requests, in no particular order. */
  public List<RecordedRequest> all() {
    return List.copyOf(all);
  }
}
