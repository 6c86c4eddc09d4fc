package io.flotilla.node.forwarding;

import io.flotilla.node.shard.hooks.ConnectionLoop;

/** What creates a {@link Run} and gets it back: a connection's strand, or a transaction's step. */
abstract class RunOwner {
  /** The loop on which its runs return. */
  final ConnectionLoop loop;

  final long client;

  RunOwner(ConnectionLoop loop, long client) {
    this.loop = loop;
    this.client = client;
  }

  /** Called when its blocking run no longer waits. */
  abstract void served();

  /** Called when the sender has returned the run. */
  abstract void finished(Run run);
}
