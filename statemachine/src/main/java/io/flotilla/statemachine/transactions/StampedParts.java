package io.flotilla.statemachine.transactions;

import io.flotilla.statemachine.ids.ShardId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Decides whether the parts of a listing show each transaction across shards wholly or not at all.
 * Each part must be a linearizable read that began after this object was created.
 *
 * <p>Suppose that one part has a transaction's writes. There are three cases for another shard with
 * such writes, and each leaves evidence unless that shard's part has them too:
 *
 * <ul>
 *   <li>The home's part lacks the DECIDE. The first shard's COMMIT depends on that entry.
 *   <li>The home's part has the commit record. Its DECIDE depends on the other shard's LOCK, so
 *       that shard's part is too early or names the transaction as a holder.
 *   <li>The home's part has the FORGET, which depends on the other shard's COMMIT.
 * </ul>
 *
 * <p>Writes that a slot move has brought from another shard depend on that shard in turn.
 */
public final class StampedParts {
  private record Part(ShardId shard, ListingStamp stamp) {}

  private final Map<ShardId, Long> knownIndexes;
  private final List<Part> parts = new ArrayList<>();

  /** The index of each shard's earliest part. */
  private final SortedMap<ShardId, Long> indexes = new TreeMap<>();

  /** Starts with indexes that the shards have already applied. Those entries need no check. */
  public StampedParts(Map<ShardId, Long> knownIndexes) {
    this.knownIndexes = knownIndexes;
  }

  /** Adds a part. A shard may have several. */
  public void add(ShardId shard, ListingStamp stamp) {
    parts.add(new Part(shard, stamp));
    indexes.merge(shard, stamp.index(), Math::min);
  }

  /** The number of parts. */
  public int size() {
    return parts.size();
  }

  /** The applied index of each shard that has a part. */
  public SortedMap<ShardId, Long> indexes() {
    return Collections.unmodifiableSortedMap(indexes);
  }

  /** Whether a part has met locks on keys that it can show. */
  public boolean hasHolders() {
    return parts.stream().anyMatch(part -> !part.stamp.holders().isEmpty());
  }

  /** Whether it is certain that no transaction is shown in part. */
  public boolean isWhole() {
    if (!hasHolders()
        && parts.stream().allMatch(part -> part.stamp.lastChange() <= knownIndex(part))) {
      return true; // Whatever it shows was decided earlier, and is no longer locked anywhere.
    }
    return missingShards().isEmpty()
        && parts.stream().allMatch(part -> agreesWithEarlierParts(part) && hasDependencies(part))
        && !hasDecidedHolder();
  }

  /** The shards without a part whose stamps the decision needs. */
  public SortedSet<ShardId> missingShards() {
    SortedSet<ShardId> missing = new TreeSet<>();
    for (Part part : parts) {
      part.stamp.holders().forEach(holder -> missing.add(holder.home()));
      missing.addAll(newDependencies(part).keySet());
    }
    missing.removeAll(indexes.keySet());
    return missing;
  }

  private long knownIndex(Part part) {
    return knownIndexes.getOrDefault(part.shard, -1L);
  }

  private SortedMap<ShardId, ListingStamp.Dependency> newDependencies(Part part) {
    SortedMap<ShardId, ListingStamp.Dependency> all = new TreeMap<>(part.stamp.dependencies());
    all.values().removeIf(each -> each.sinceIndex() <= knownIndex(part));
    return all;
  }

  /** Otherwise even a write within the shard could be in only one of them. */
  private boolean agreesWithEarlierParts(Part part) {
    return part.stamp.lastChange() <= indexes.getOrDefault(part.shard, -1L);
  }

  private boolean hasDependencies(Part part) {
    return part.stamp.restoredIndex() <= knownIndex(part)
        && newDependencies(part).entrySet().stream()
            .allMatch(each -> each.getValue().index() <= indexes.getOrDefault(each.getKey(), -1L));
  }

  private boolean hasDecidedHolder() {
    long[] decided =
        parts.stream()
            .flatMap(part -> part.stamp.records().stream())
            .mapToLong(Long::longValue)
            .sorted()
            .toArray();
    return parts.stream()
        .flatMap(part -> part.stamp.holders().stream())
        .anyMatch(holder -> Arrays.binarySearch(decided, holder.fingerprint()) >= 0);
  }
}
