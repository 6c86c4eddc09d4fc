package io.flotilla.node.tracking;

import io.flotilla.node.proposal.ClientCaches;
import io.flotilla.node.proposal.GroupId;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.bytes.Ascii;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;

/**
 * Which clients of this node keep which keys, and which want to hear of all keys with a prefix.
 *
 * <p>A key is noted on its shard's loop when the read runs, and taken out there when it changes, so
 * no change falls between the two. The table is bounded: the keys that were noted first make room.
 *
 * <p>Invariant: no key of a client that tracks leaves the table without the client being told.
 *
 * <p>Any thread, under one lock, which nobody takes for a command while no client tracks. Keys are
 * Latin-1 text, one char a byte.
 */
public final class TrackingTable implements ClientCaches {
  /** What one client's key or prefix takes beside its bytes, about. */
  private static final long OVERHEAD_BYTES = 300;

  /** A client that tracks. */
  private static final class Cache {
    final Session session;
    final Set<String> keys = new HashSet<>();

    /** The shards from which it has read since it was last told to forget all. */
    final Set<GroupId> sources = new HashSet<>();

    TrackingOptions options;
    Invalidations invalidations;

    Cache(Session session, TrackingOptions options, Invalidations invalidations) {
      this.session = session;
      this.options = options;
      this.invalidations = invalidations;
    }

    /** Each node follows others' shards; who listens at all nodes should hear of a change once. */
    boolean hears(GroupId shard, boolean asLeader) {
      return asLeader
          || sources.contains(shard)
          || (options.broadcast() && session.client().isReadOnly());
    }

    boolean ignores(long author) {
      return options.noLoop() && session.id() == author;
    }
  }

  /** One message of broadcasting mode. */
  private record Broadcast(Cache to, String prefix) {}

  private final long mostBytes;
  private final Map<Long, Cache> caches = new HashMap<>();
  private final SequencedMap<String, Set<Cache>> readers = new LinkedHashMap<>();
  private final PrefixIndex<Cache> prefixes = new PrefixIndex<>();
  private long mostKeys = Long.MAX_VALUE;
  private long items;
  private long keyBytes;
  private long prefixBytes;
  private volatile int clients;

  /** An empty table, whose keys and prefixes may take so many bytes. */
  public TrackingTable(long mostBytes) {
    this.mostBytes = mostBytes;
  }

  /** Bounds the number of keys from now on; 0 for no other bound than that of bytes. */
  public synchronized void mostKeys(long count) {
    mostKeys = count == 0 ? Long.MAX_VALUE : count;
    makeRoom();
  }

  // ------------------------------------------------------------------ clients

  /** A client tracks by these options from now on; false if there is no room for its prefixes. */
  synchronized boolean maybeEnter(
      Session session, TrackingOptions options, Invalidations invalidations) {
    Cache known = caches.get(session.id());
    long more = bytes(options) - (known == null ? 0 : bytes(known.options));
    if (prefixBytes + more > mostBytes) {
      return false;
    }
    Cache cache = known == null ? new Cache(session, options, invalidations) : known;
    cache.options = options;
    cache.invalidations = invalidations;
    caches.put(session.id(), cache);
    clients = caches.size();
    options.prefixes().forEach(prefix -> prefixes.add(prefix, cache));
    prefixBytes += more;
    makeRoom();
    return true;
  }

  synchronized void leave(Session session) {
    Cache cache = caches.remove(session.id());
    if (cache != null) {
      clients = caches.size();
      forgetKeys(cache);
      cache.options.prefixes().forEach(prefix -> prefixes.remove(prefix, cache));
      prefixBytes -= bytes(cache.options);
    }
  }

  // ------------------------------------------------------------------ shards

  @Override
  public boolean anyIsKept() {
    return clients > 0;
  }

  @Override
  public synchronized void used(
      GroupId shard, boolean asLeader, long client, List<ClientCaches.KeyUse> uses) {
    Map<Broadcast, Set<String>> broadcasts = new LinkedHashMap<>();
    for (ClientCaches.KeyUse each : uses) {
      String key = Ascii.text(each.key());
      if (each.use() == ClientCaches.Use.READ) {
        note(shard, client, key);
        continue;
      }
      long author = each.use() == ClientCaches.Use.WRITTEN ? client : NOBODY;
      invalidate(key, author);
      prefixes.forEachOf(
          key,
          (prefix, cache) -> {
            if (cache.hears(shard, asLeader) && !cache.ignores(author)) {
              broadcasts
                  .computeIfAbsent(new Broadcast(cache, prefix), any -> new LinkedHashSet<>())
                  .add(key);
            }
          });
    }
    broadcasts.forEach((broadcast, keys) -> broadcast.to().invalidations.of(keys));
    makeRoom();
  }

  @Override
  public synchronized void voided(GroupId shard, boolean asLeader) {
    for (Cache cache : caches.values()) {
      if (cache.hears(shard, asLeader)) {
        forgetKeys(cache);
        cache.invalidations.ofAll();
      }
    }
  }

  // ------------------------------------------------------------------ keys

  private void note(GroupId shard, long client, String key) {
    Cache cache = caches.get(client);
    if (cache == null) {
      return;
    }
    cache.sources.add(shard);
    if (!cache.options.broadcast() && cache.keys.add(key)) {
      readers.computeIfAbsent(key, any -> new HashSet<>(2)).add(cache);
      items++;
      keyBytes += bytes(key);
    }
  }

  /** An author that is not told may keep what he wrote, so his key stays noted. */
  private void invalidate(String key, long author) {
    for (Cache cache : List.copyOf(readers.getOrDefault(key, Set.of()))) {
      if (!cache.ignores(author)) {
        cache.keys.remove(key);
        removeReader(key, cache);
        cache.invalidations.of(List.of(key));
      }
    }
  }

  private void forgetKeys(Cache cache) {
    cache.keys.forEach(key -> removeReader(key, cache));
    cache.keys.clear();
    cache.sources.clear();
  }

  private void removeReader(String key, Cache cache) {
    readers.computeIfPresent(key, (any, all) -> all.remove(cache) && all.isEmpty() ? null : all);
    items--;
    keyBytes -= bytes(key);
  }

  private void makeRoom() {
    while (readers.size() > mostKeys || keyBytes + prefixBytes > mostBytes) {
      invalidate(readers.sequencedKeySet().getFirst(), NOBODY);
    }
  }

  private static long bytes(String name) {
    return OVERHEAD_BYTES + name.length();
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
