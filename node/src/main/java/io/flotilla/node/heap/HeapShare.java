package io.flotilla.node.heap;

/** A limit that is a fraction of the heap. The class that uses the memory enforces it. */
public enum HeapShare {
  /** The chunks of large commands, above which the shards take turns. */
  COMMAND_CHUNKS(Scope.NODE, 32),

  /** Free blocks for log entries: enough for the segments that a few busy groups evict at once. */
  LOG_BLOCK_POOL(Scope.NODE, 64, 0, 48),

  /** Ratis's index of the entries that are retained for the archive. */
  ARCHIVE_INDEX(Scope.NODE, 20),

  /** Ratis's index of the entries that are retained for followers. */
  FOLLOWER_INDEX(Scope.NODE, 32),

  /** The most that the buffers of search indexes take from the pool. Open indexes take as much. */
  SEARCH_INDEXING(Scope.ITEM, 16),

  /** A client's request or transaction. */
  REQUESTS(Scope.ITEM, 8, 64, Integer.MAX_VALUE),

  /** A transaction's writes. They exist as calls, encoded, in the log and in a commit record. */
  EFFECTS(Scope.ITEM, 16),

  /** The reply to a forwarded read. Logged commands may always return as much. */
  FORWARDED_REPLY(Scope.ITEM, 8, 64, 1024),

  /** A string from a file. The importing node holds it beside the stored one. */
  IMPORTED_STRING(Scope.ITEM, 4, 0, 512),

  /** A log segment. Each replica keeps two, for which the limit on data leaves space. */
  LOG_SEGMENT(Scope.ITEM, 64),

  /** The cached segments of all replicas, which are smaller if there are many. */
  LOG_CACHES(Scope.ITEM, 6),

  /** An uploaded object. Five uploads with four copies each take under 8% of the heap. */
  ARCHIVE_OBJECT(Scope.ITEM, 256),

  /** The objects that one recovery from an archive loads in advance. */
  RECOVERY_PREFETCH(Scope.ITEM, 10);

  /** The unit to which a limit applies. */
  enum Scope {
    NODE,
    ITEM
  }

  final Scope scope;
  final int divisor;
  final int minMebibytes;
  final int maxMebibytes;

  HeapShare(Scope scope, int divisor) {
    this(scope, divisor, 0, Integer.MAX_VALUE);
  }

  HeapShare(Scope scope, int divisor, int minMebibytes, int maxMebibytes) {
    this.scope = scope;
    this.divisor = divisor;
    this.minMebibytes = minMebibytes;
    this.maxMebibytes = maxMebibytes;
  }
}
