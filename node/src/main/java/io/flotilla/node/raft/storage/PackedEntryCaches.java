package io.flotilla.node.raft.storage;

import org.apache.ratis.server.raftlog.segmented.EntryCache;
import org.apache.ratis.server.raftlog.segmented.EntryCacheFactory;

/** Creates caches that share one pool of blocks. Public because Ratis loads it as a service. */
public final class PackedEntryCaches implements EntryCacheFactory {
  /** Enough for the segments that a few busy groups evict at once, or less on a small heap. */
  private static final long MAX_POOLED_BYTES =
      Math.min(48L << 20, Runtime.getRuntime().maxMemory() / 64);

  private final BlockPool pool = new BlockPool(MAX_POOLED_BYTES);

  @Override
  public EntryCache create(long startIndex) {
    return new PackedEntryCache(startIndex, pool);
  }
}
