package io.flotilla.node.raft.storage;

import io.flotilla.node.heap.HeapPlan;
import io.flotilla.node.heap.HeapShare;
import org.apache.ratis.server.raftlog.segmented.EntryCache;
import org.apache.ratis.server.raftlog.segmented.EntryCacheFactory;

/** Creates caches that share one pool of blocks. Public because Ratis loads it as a service. */
public final class PackedEntryCaches implements EntryCacheFactory {

  private final BlockPool pool =
      new BlockPool(HeapPlan.ofProcess().bytes(HeapShare.LOG_BLOCK_POOL));

  /** The heap that the cached entries of all logs in this process use. */
  public static long cachedBytes() {
    return PackedEntryCache.TOTAL_BYTES.sum();
  }

  @Override
  public EntryCache create(long startIndex) {
    return new PackedEntryCache(startIndex, pool);
  }
}
