package io.flotilla.statemachine.keyspace;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.expiry.Expirable;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.BiPredicate;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Selects keys to evict, on the leader. It modifies nothing: the selection goes through the log.
 *
 * <p>As in Redis, no global order of keys is maintained. It samples maxmemory-samples keys per key
 * to evict and selects those with the lowest score under the policy. Ties, such as keys restored
 * from a snapshot, are broken by evicting the oldest write first.
 *
 * <p>Sampling is stratified: the keys are divided into one equal stratum per sample, and one key is
 * drawn from each. No key is drawn twice, one pass over the databases and their slots finds them
 * all, and each key is equally likely however unevenly they are filled.
 */
public final class EvictionSampler {
  /** Minimum sample size, even for one key. It is cheap compared with the log entry. */
  private static final int MIN_SAMPLE = 256;

  /** Maximum sample size. Drawing and sorting it stalls the shard for a few milliseconds. */
  private static final int MAX_SAMPLE = 16_384;

  /** Growth factor for a sample that did not yield enough bytes. */
  private static final int GROWTH_FACTOR = 4;

  private static final Comparator<Candidate> LOWEST_SCORE_FIRST =
      Comparator.comparingLong(Candidate::score).thenComparingLong(each -> each.entry().version());

  private record Candidate(int database, KeyEntry entry, long bytes, long score) {}

  /** Receives the selected keys. */
  @FunctionalInterface
  public interface Selection {
    /** Called for each key, best candidate first. */
    void add(int database, byte[] key, long version);
  }

  private final Databases databases;
  private final MemorySettings settings;
  private final long nowMillis;
  private final LongSupplier random;
  private @Nullable BiPredicate<Integer, byte[]> isExempt;

  /** The number of keys to sample from. */
  private long population;

  private final List<Keyspace> sampled;

  /**
   * Creates a sampler over the keys at this time, in Unix milliseconds; {@code random} supplies
   * random bits.
   */
  public EvictionSampler(Databases databases, long nowMillis, LongSupplier random) {
    this.databases = databases;
    this.settings = databases.accessStats().settings();
    this.nowMillis = nowMillis;
    this.random = random;
    this.sampled = new ArrayList<>(databases.all());
    this.population = sampled.stream().mapToLong(this::populationOf).sum();
  }

  /** Never selects the keys that this accepts, given their database and name. */
  public void exempt(BiPredicate<Integer, byte[]> keys) {
    isExempt = keys;
  }

  /** Leaves these databases out of the sample. */
  public void skipDatabases(IntPredicate skipped) {
    sampled.removeIf(each -> skipped.test(each.database()));
    population = sampled.stream().mapToLong(this::populationOf).sum();
  }

  private long populationOf(Keyspace keyspace) {
    return settings.policy().evictsAnyKey() ? keyspace.size() : keyspace.expiryIndex().size();
  }

  /**
   * Selects keys, with their versions, that total this many bytes, or fewer if that is too much for
   * one step.
   */
  public void choose(long bytes, Selection chosen) {
    if (!databases.canEvict() || population == 0) {
      return;
    }
    databases.accessStats().setTime(nowMillis);
    long meanBytes =
        databases.all().stream().mapToLong(Keyspace::bytesOfEntries).sum() / databases.size();
    long expected = Math.min(MAX_SAMPLE, bytes / meanBytes + 1);
    long size = Math.clamp((expected + expected / 8) * settings.samples(), MIN_SAMPLE, MAX_SAMPLE);
    List<Candidate> victims = lowestScoring(size, bytes);
    // Exceed the maximum only if nothing was found, as among hashes with only field TTLs.
    while (size < population
        && (victims.isEmpty()
            || (size * GROWTH_FACTOR <= MAX_SAMPLE && bytesOf(victims) < bytes / 2))) {
      size *= GROWTH_FACTOR;
      victims = lowestScoring(size, bytes);
    }
    victims.forEach(each -> chosen.add(each.database, each.entry.key(), each.entry.version()));
  }

  private static long bytesOf(List<Candidate> candidates) {
    return candidates.stream().mapToLong(Candidate::bytes).sum();
  }

  /** Returns the lowest-scoring keys of a sample of this size. */
  private List<Candidate> lowestScoring(long size, long bytes) {
    List<Candidate> sample = new Draw(Math.min(size, population)).fromAllDatabases();
    sample.sort(LOWEST_SCORE_FIRST);
    int maxVictims =
        size >= population ? sample.size() : Math.ceilDiv(sample.size(), settings.samples());
    int victims = 0;
    for (long freed = 0; freed < bytes && victims < maxVictims; victims++) {
      freed += sample.get(victims).bytes;
    }
    return sample.subList(0, victims);
  }

  private long score(KeyEntry entry) {
    long expiresAt = entry.keyExpiresAtMillis();
    if (expiresAt != Expirable.NEVER && expiresAt <= nowMillis) {
      return Long.MIN_VALUE;
    }
    return switch (settings.policy()) {
      case VOLATILE_LRU, VOLATILE_LFU, VOLATILE_LRM, ALLKEYS_LRU, ALLKEYS_LFU, ALLKEYS_LRM ->
          databases.accessStats().score(entry);
      case VOLATILE_RANDOM, ALLKEYS_RANDOM -> random.getAsLong();
      case VOLATILE_TTL -> expiresAt;
      case NOEVICTION -> throw new AssertionError("cannot score a key under the noeviction policy");
    };
  }

  /** Draws one key from each stratum. Ranks count through the databases in order. */
  private final class Draw {
    private final long strata;
    private final List<Candidate> sample = new ArrayList<>();
    private long stratum;

    /** The rank of the next key to draw. */
    private long rank;

    Draw(long strata) {
      this.strata = strata;
      this.rank = rankIn(0, strata);
    }

    List<Candidate> fromAllDatabases() {
      long firstRank = 0;
      for (Keyspace keyspace : sampled) {
        if (settings.policy().evictsAnyKey()) {
          fromAllKeys(keyspace, firstRank);
        } else {
          fromExpiringKeys(keyspace, firstRank);
        }
        firstRank += populationOf(keyspace);
      }
      return sample;
    }

    private void fromExpiringKeys(Keyspace keyspace, long firstRank) {
      keyspace.expiryIndex().visit(() -> rank - firstRank, entry -> drawn(keyspace, entry));
    }

    private void fromAllKeys(Keyspace keyspace, long firstRank) {
      long passed = firstRank;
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
            drawn(keyspace, range.at((int) (rank - passed)));
          }
          passed += range.size;
        }
      }
    }

    private void drawn(Keyspace keyspace, KeyEntry entry) {
      if ((settings.policy().evictsAnyKey() || entry.keyExpiresAtMillis() != Expirable.NEVER)
          && (isExempt == null || !isExempt.test(keyspace.database(), entry.key()))) {
        sample.add(
            new Candidate(keyspace.database(), entry, keyspace.bytesOf(entry), score(entry)));
      }
      rank = rankIn(++stratum, strata);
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
