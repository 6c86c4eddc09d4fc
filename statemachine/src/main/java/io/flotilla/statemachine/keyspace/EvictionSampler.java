package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.expiry.Expirable;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.ObjLongConsumer;
import java.util.stream.LongStream;

/**
 * Selects keys to evict, on the leader. It modifies nothing: the selection goes through the log.
 *
 * <p>As in Redis, no global order of keys is maintained. It samples maxmemory-samples keys per key
 * to evict and selects those with the lowest score under the policy. Ties, such as keys restored
 * from a snapshot, are broken by evicting the oldest write first.
 *
 * <p>Sampling is stratified: the keys are divided into one equal stratum per sample, and one key is
 * drawn from each. No key is drawn twice, one pass over the slots finds them all, and each key is
 * equally likely however unevenly hash tags fill the slots.
 */
public final class EvictionSampler {
  /** Minimum sample size, even for one key. It is cheap compared with the log entry. */
  private static final int MIN_SAMPLE = 256;

  /** Maximum sample size. Drawing and sorting it stalls the shard for a few milliseconds. */
  private static final int MAX_SAMPLE = 16_384;

  /** Growth factor for a sample that did not yield enough bytes. */
  private static final int GROWTH_FACTOR = 4;

  private static final Comparator<Candidate> LOWEST_SCORE_FIRST =
      Comparator.comparingLong(Candidate::score).thenComparingLong(each -> each.entry().version);

  private record Candidate(KeyEntry entry, long score) {}

  private final Keyspace keyspace;
  private final MemorySettings settings;
  private final long nowMillis;
  private final LongSupplier random;

  /** The number of keys to sample from. */
  private final long population;

  /**
   * Creates a sampler over the keys at this time, in Unix milliseconds; {@code random} supplies
   * random bits.
   */
  public EvictionSampler(Keyspace keyspace, long nowMillis, LongSupplier random) {
    this.keyspace = keyspace;
    this.settings = keyspace.accessStats().settings();
    this.nowMillis = nowMillis;
    this.random = random;
    this.population =
        settings.policy().evictsAnyKey() ? keyspace.size() : keyspace.expiryIndex().size();
  }

  /**
   * Selects keys, with their versions, that total this many bytes, or fewer if that is too much for
   * one step.
   */
  public void choose(long bytes, ObjLongConsumer<byte[]> chosen) {
    if (!keyspace.canEvict()) {
      return;
    }
    keyspace.accessStats().setTime(nowMillis);
    long expected = Math.min(MAX_SAMPLE, bytes / (keyspace.bytesOfEntries() / keyspace.size()) + 1);
    long size = Math.clamp((expected + expected / 8) * settings.samples(), MIN_SAMPLE, MAX_SAMPLE);
    List<KeyEntry> victims = lowestScoring(size, bytes);
    // Exceed the maximum only if nothing was found, as among hashes with only field TTLs.
    while (size < population
        && (victims.isEmpty()
            || (size * GROWTH_FACTOR <= MAX_SAMPLE
                && victims.stream().mapToLong(KeyspaceBytes::of).sum() < bytes / 2))) {
      size *= GROWTH_FACTOR;
      victims = lowestScoring(size, bytes);
    }
    victims.forEach(entry -> chosen.accept(entry.key, entry.version));
  }

  /** Returns the lowest-scoring keys of a sample of this size. */
  private List<KeyEntry> lowestScoring(long size, long bytes) {
    List<Candidate> sample = new ArrayList<>();
    Consumer<KeyEntry> drawn = entry -> sample.add(new Candidate(entry, score(entry)));
    if (settings.policy().evictsAnyKey()) {
      sampleAll(Math.min(size, population), drawn);
    } else {
      sampleExpiring(Math.min(size, population), drawn);
    }
    sample.sort(LOWEST_SCORE_FIRST);
    int maxVictims =
        size >= population ? sample.size() : Math.ceilDiv(sample.size(), settings.samples());
    List<KeyEntry> victims = new ArrayList<>();
    long freed = 0;
    while (freed < bytes && victims.size() < maxVictims) {
      KeyEntry entry = sample.get(victims.size()).entry();
      victims.add(entry);
      freed += KeyspaceBytes.of(entry);
    }
    return victims;
  }

  private long score(KeyEntry entry) {
    long expiresAt = entry.keyExpiresAtMillis();
    if (expiresAt != Expirable.NEVER && expiresAt <= nowMillis) {
      return Long.MIN_VALUE;
    }
    return switch (settings.policy()) {
      case VOLATILE_LRU, VOLATILE_LFU, ALLKEYS_LRU, ALLKEYS_LFU ->
          keyspace.accessStats().score(entry);
      case VOLATILE_RANDOM, ALLKEYS_RANDOM -> random.getAsLong();
      case VOLATILE_TTL -> expiresAt;
      case NOEVICTION -> throw new AssertionError("cannot score a key under the noeviction policy");
    };
  }

  private void sampleExpiring(long size, Consumer<KeyEntry> drawn) {
    keyspace
        .expiryIndex()
        .visit(
            LongStream.rangeClosed(0, size).map(stratum -> rankIn(stratum, size)).iterator()
                ::nextLong,
            entry -> {
              if (entry.keyExpiresAtMillis() != Expirable.NEVER) {
                drawn.accept(entry);
              }
            });
  }

  private void sampleAll(long size, Consumer<KeyEntry> drawn) {
    long stratum = 0;
    long rank = rankIn(stratum, size);
    long passed = 0;
    for (int slot = keyspace.nextSlotWithKeys(0);
        slot < HashSlot.COUNT;
        slot = keyspace.nextSlotWithKeys(slot + 1)) {
      SlotTable table = keyspace.table(slot);
      if (rank >= passed + table.size) {
        passed += table.size;
        continue;
      }
      for (KeyRange range = table.first(); range != null; range = table.after(range)) {
        while (rank < passed + range.size) {
          drawn.accept(range.at((int) (rank - passed)));
          rank = rankIn(++stratum, size);
        }
        passed += range.size;
      }
    }
  }

  /**
   * Returns a random rank within one of this many strata. Past the last stratum, returns a rank
   * that no key has.
   */
  private long rankIn(long stratum, long strata) {
    long first = stratum * population / strata;
    long end = (stratum + 1) * population / strata;
    return first + Math.floorMod(random.getAsLong(), end - first);
  }
}
