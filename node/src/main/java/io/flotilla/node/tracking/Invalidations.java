package io.flotilla.node.tracking;

import java.util.Collection;

/** The destination of one tracking client's invalidations. Thread-safe. */
interface Invalidations {
  /** Sends one message for these keys, of which there is at least one. */
  void invalidate(Collection<String> keys);

  void invalidateAll();

  /** Whether an invalidation could not be sent because the redirect target is gone. */
  boolean isBroken();

  /** Called once, on the client's loop, when it no longer uses this destination. */
  void close();
}
