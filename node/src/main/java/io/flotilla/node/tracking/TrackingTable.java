package io.flotilla.node.tracking;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.heap.HeapSize;
import io.flotilla.node.heap.MemoryPool;
import io.flotilla.node.heap.MemoryUse;
import io.flotilla.node.heap.Reservation;
import io.flotilla.node.heap.ShrinkingMap;
import io.flotilla.node.session.Session;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.statemachine.bytes.Ascii;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Records which clients of this node cache which keys, and which have registered key prefixes.
 *
 * <p>A key is added on its shard's loop when the read runs, and removed on that loop when it
 * changes, so no change can be missed in between. The table is bounded: the oldest keys are evicted
 * first.
 *
 * <p>Invariant: a tracking client's key never leaves the table without an invalidation being sent.
 *
 * <p>Thread-safe under a single lock, which commands do not take while no client is tracking. Keys
 * are Latin-1 strings, one char per byte.
 */
public final class TrackingTable implements ClientTrackingListener {
  /** Approximate memory per client key or prefix, excluding its bytes. */
  private static final long OVERHEAD_BYTES = 284;

  /** A prefix also has up to two nodes and a label in the index. */
  private static final int PREFIX_HEAP_FACTOR = 3;

  /** A table that has lost its part of the pool shrinks gradually, because it holds a lock. */
  private static final int MAX_EXTRA_EVICTIONS = 1024;

  /** A client with tracking enabled. */
  private static final class Cache {
    final Session session;
    Set<String> keys = new HashSet<>();

    /** The most keys since their set was copied. Its table never shrinks. */
    int peakKeys;

    /** The shards that it has read from since its last full invalidation. */
    final Set<GroupId> sources = new HashSet<>();

    TrackingOptions options;
    Invalidations invalidations;

    Cache(Session session, TrackingOptions options, Invalidations invalidations) {
      this.session = session;
      this.options = options;
      this.invalidations = invalidations;
    }

    /**
     * Nodes also follow shards that other nodes lead; a client connected to all nodes should be
     * notified of a change only once.
     */
    boolean isInterestedIn(GroupId shard, boolean asLeader) {
      return asLeader
          || sources.contains(shard)
          || (options.broadcast() && session.client().isReadOnly());
    }

    boolean ignores(long author) {
      return options.noLoop() && session.id() == author;
    }
  }

  /** One invalidation message in broadcasting mode. */
  private record Broadcast(Cache to, String prefix) {}

  private final long maxBytes;
  private final MemoryPool pool;
  private final Reservation memory;
  private final Map<Long, Cache> caches = new HashMap<>();
  private final Map<String, Set<Cache>> readers = new ShrinkingMap<>(LinkedHashMap::new);
  private final PrefixIndex<Cache> prefixes = new PrefixIndex<>();
  private long maxKeys = Long.MAX_VALUE;
  private long items;
  private long keyBytes;
  private long prefixBytes;
  private volatile int clients;

  /** Creates an empty table with the given memory limit for keys and prefixes. */
  public TrackingTable(long maxBytes, MemoryPool pool) {
    this.maxBytes = maxBytes;
    this.pool = pool;
    this.memory = pool.open(MemoryUse.TRACKING);
  }

  /** Sets the maximum number of keys; 0 leaves only the memory limit. */
  public synchronized void maxKeys(long count) {
    maxKeys = count == 0 ? Long.MAX_VALUE : count;
    evictOverLimit();
  }

  // ------------------------------------------------------------------ clients

  /**
   * Enables or updates tracking for a client. Returns false if its prefixes exceed the memory
   * limit.
   */
  synchronized boolean tryRegister(
      Session session, TrackingOptions options, Invalidations invalidations) {
    Cache known = caches.get(session.id());
    long more = bytes(options) - (known == null ? 0 : bytes(known.options));
    if (!hasCapacityFor(more)) {
      return false;
    }
    Cache cache = known == null ? new Cache(session, options, invalidations) : known;
    cache.options = options;
    cache.invalidations = invalidations;
    caches.put(session.id(), cache);
    clients = caches.size();
    options.prefixes().forEach(prefix -> prefixes.add(prefix, cache));
    prefixBytes += more;
    evictOverLimit();
    return true;
  }

  /**
   * Whether the prefixes of these options fit beside those registered, without the removed ones.
   */
  synchronized boolean hasCapacityFor(
      List<TrackingOptions> added, @Nullable TrackingOptions removed) {
    long freedBytes = removed == null ? 0 : bytes(removed);
    return hasCapacityFor(added.stream().mapToLong(TrackingTable::bytes).sum() - freedBytes);
  }

  private boolean hasCapacityFor(long more) {
    return prefixBytes + more <= maxBytes
        && (more <= 0 || PREFIX_HEAP_FACTOR * (prefixBytes + more) <= poolBytes());
  }

  synchronized void unregister(Session session) {
    Cache cache = caches.remove(session.id());
    if (cache != null) {
      clients = caches.size();
      forgetKeys(cache);
      cache.options.prefixes().forEach(prefix -> prefixes.remove(prefix, cache));
      prefixBytes -= bytes(cache.options);
      memory.set(heapBytes());
    }
  }

  // ------------------------------------------------------------------ shards

  @Override
  public boolean hasTrackingClients() {
    return clients > 0;
  }

  @Override
  public synchronized void keysAccessed(
      GroupId shard, boolean asLeader, long client, List<ClientTrackingListener.KeyUse> uses) {
    Map<Broadcast, Set<String>> broadcasts = new LinkedHashMap<>();
    for (ClientTrackingListener.KeyUse each : uses) {
      String key = Ascii.text(each.key());
      if (each.use() == ClientTrackingListener.Use.READ) {
        trackRead(shard, client, key);
        continue;
      }
      long author = each.use() == ClientTrackingListener.Use.WRITTEN ? client : NO_CLIENT;
      invalidate(key, each.use() == ClientTrackingListener.Use.EXPIRED ? NO_CLIENT : client);
      prefixes.forEachOf(
          key,
          (prefix, cache) -> {
            if (cache.isInterestedIn(shard, asLeader) && !cache.ignores(author)) {
              broadcasts
                  .computeIfAbsent(new Broadcast(cache, prefix), any -> new LinkedHashSet<>())
                  .add(key);
            }
          });
    }
    broadcasts.forEach((broadcast, keys) -> broadcast.to().invalidations.invalidate(keys));
    evictOverLimit();
  }

  @Override
  public synchronized void invalidateAll(GroupId shard, boolean asLeader) {
    for (Cache cache : caches.values()) {
      if (cache.isInterestedIn(shard, asLeader)) {
        forgetKeys(cache);
        cache.invalidations.invalidateAll();
      }
    }
    memory.set(heapBytes());
  }

  // ------------------------------------------------------------------ keys

  private void trackRead(GroupId shard, long client, String key) {
    Cache cache = caches.get(client);
    if (cache == null) {
      return;
    }
    cache.sources.add(shard);
    if (!cache.options.broadcast() && cache.keys.add(key)) {
      readers.computeIfAbsent(key, any -> new HashSet<>(2)).add(cache);
      items++;
      cache.peakKeys = Math.max(cache.peakKeys, cache.keys.size());
      keyBytes += bytes(key);
    }
  }

  /** A writer that is not notified (NOLOOP) may cache what it wrote, so its key stays tracked. */
  private void invalidate(String key, long author) {
    for (Cache cache : List.copyOf(readers.getOrDefault(key, Set.of()))) {
      if (!cache.ignores(author)) {
        cache.keys.remove(key);
        if (cache.keys.size() < cache.peakKeys / 4) {
          cache.keys = new HashSet<>(cache.keys);
          cache.peakKeys = cache.keys.size();
        }
        removeReader(key, cache);
        cache.invalidations.invalidate(List.of(key));
      }
    }
  }

  private void forgetKeys(Cache cache) {
    cache.keys.forEach(key -> removeReader(key, cache));
    cache.keys = new HashSet<>();
    cache.peakKeys = 0;
    cache.sources.clear();
  }

  private void removeReader(String key, Cache cache) {
    readers.computeIfPresent(key, (any, all) -> all.remove(cache) && all.isEmpty() ? null : all);
    items--;
    keyBytes -= bytes(key);
  }

  private void evictOverLimit() {
    while (readers.size() > maxKeys || keyBytes + prefixBytes > maxBytes) {
      invalidate(readers.keySet().iterator().next(), NO_CLIENT);
    }
    long limitBytes = poolBytes();
    for (int extra = 0; heapBytes() > limitBytes && !readers.isEmpty(); ) {
      if (heapBytes() <= memory.bytes() && extra++ == MAX_EXTRA_EVICTIONS) {
        break;
      }
      invalidate(readers.keySet().iterator().next(), NO_CLIENT);
    }
    memory.set(heapBytes());
  }

  private long heapBytes() {
    return keyBytes + PREFIX_HEAP_FACTOR * prefixBytes;
  }

  /** What the node's other table leaves, or else half, which that table then returns. */
  private long poolBytes() {
    return Math.max(
        pool.limitBytes(memory.use()) / 2, memory.bytes() + pool.remainingBytes(memory.use()));
  }

  private static long bytes(String name) {
    return OVERHEAD_BYTES + HeapSize.ofArray(name.length());
  }

  private static long bytes(TrackingOptions options) {
    return options.prefixes().stream().mapToLong(TrackingTable::bytes).sum();
  }

  // ------------------------------------------------------------------ INFO

  long clients() {
    return clients;
  }

  synchronized long keys() {
    return readers.size();
  }

  synchronized long items() {
    return items;
  }

  synchronized long prefixes() {
    return prefixes.size();
  }
}
