package io.flotilla.chaos.workload;

import java.util.Collection;

/** A workload whose requests span shards at the plain ports of a cluster with several. */
public interface CrossShardWorkload extends Workload {
  /** Spreads the keys of a request over all shards, and enables all request forms. */
  void spanShards();

  /** Returns every key that a request may have locked. */
  Collection<String> keys();
}
