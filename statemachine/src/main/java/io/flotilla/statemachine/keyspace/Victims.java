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
 * A leader's choice of keys to evict. It changes nothing: what it finds goes through the log.
 *
 * <p>As in Redis, no order of all keys is kept. A sample is drawn, maxmemory-samples keys for each
 * that must go, and those go that are worth least by the policy. Of equals, such as all that a
 * snapshot has brought, the one goes first that was written first.
 *
 * <p>The keys are cut into as many equal stretches as are to be drawn, and one is drawn of each. So
 * none comes twice, one pass over the slots finds all, and each key has the same chance however
 * unevenly hash tags fill the slots.
 */
public final class Victims {
  /** Even one key is chosen among so many: that costs little beside its entry. */
  private static final int MIN_SAMPLE = 256;

  /** Drawn and sorted in a few milliseconds, for which the shard stands still. */
  private static final int MAX_SAMPLE = 16_384;

  /** By so much a sample is widened that has not brought enough. */
  private static final int WIDENING = 4;

  private static final Comparator<Candidate> LEAST_FIRST =
      Comparator.comparingLong(Candidate::worth).thenComparingLong(each -> each.entry().version);

  private record Candidate(Entry entry, long worth) {}

  private final Keyspace keyspace;
  private final MemorySettings settings;
  private final long nowMillis;
  private final LongSupplier chance;

  /** How many keys there are to draw from. */
  private final long population;

  /**
   * A choice among the keys as they are now, Unix milliseconds; {@code chance} gives random bits.
   */
  public Victims(Keyspace keyspace, long nowMillis, LongSupplier chance) {
    this.keyspace = keyspace;
    this.settings = keyspace.usage().settings();
    this.nowMillis = nowMillis;
    this.chance = chance;
    this.population =
        settings.policy().takesAnyKey() ? keyspace.size() : keyspace.deadlines().size();
  }

  /**
   * Names keys, each with its version, that take so many bytes together; or fewer, if that is too
   * much for one step.
   */
  public void choose(long bytes, ObjLongConsumer<byte[]> chosen) {
    if (!keyspace.canEvict()) {
      return;
    }
    keyspace.usage().at(nowMillis);
    long expected = Math.min(MAX_SAMPLE, bytes / (keyspace.bytesOfEntries() / keyspace.size()) + 1);
    long size = Math.clamp((expected + expected / 8) * settings.samples(), MIN_SAMPLE, MAX_SAMPLE);
    List<Entry> victims = least(size, bytes);
    // Beyond the bound only where nothing was found, among hashes of which only fields have
    // deadlines.
    while (size < population
        && (victims.isEmpty()
            || (size * WIDENING <= MAX_SAMPLE
                && victims.stream().mapToLong(Keyspace::bytesOf).sum() < bytes / 2))) {
      size *= WIDENING;
      victims = least(size, bytes);
    }
    victims.forEach(entry -> chosen.accept(entry.key, entry.version));
  }

  /** The keys of least worth in a sample of this size. */
  private List<Entry> least(long size, long bytes) {
    List<Candidate> sample = new ArrayList<>();
    Consumer<Entry> drawn = entry -> sample.add(new Candidate(entry, worth(entry)));
    if (settings.policy().takesAnyKey()) {
      drawOfAll(Math.min(size, population), drawn);
    } else {
      drawOfExpiring(Math.min(size, population), drawn);
    }
    sample.sort(LEAST_FIRST);
    int most = size >= population ? sample.size() : Math.ceilDiv(sample.size(), settings.samples());
    List<Entry> victims = new ArrayList<>();
    long freed = 0;
    while (freed < bytes && victims.size() < most) {
      Entry entry = sample.get(victims.size()).entry();
      victims.add(entry);
      freed += Keyspace.bytesOf(entry);
    }
    return victims;
  }

  private long worth(Entry entry) {
    long deadline = entry.keyDeadlineMillis();
    if (deadline != Expirable.NEVER && deadline <= nowMillis) {
      return Long.MIN_VALUE;
    }
    return switch (settings.policy()) {
      case VOLATILE_LRU, VOLATILE_LFU, ALLKEYS_LRU, ALLKEYS_LFU -> keyspace.usage().worth(entry);
      case VOLATILE_RANDOM, ALLKEYS_RANDOM -> chance.getAsLong();
      case VOLATILE_TTL -> deadline;
      case NOEVICTION -> throw new AssertionError("a key is weighed though none may go");
    };
  }

  private void drawOfExpiring(long size, Consumer<Entry> drawn) {
    keyspace
        .deadlines()
        .visit(
            LongStream.rangeClosed(0, size).map(stretch -> rankIn(stretch, size)).iterator()
                ::nextLong,
            entry -> {
              if (entry.keyDeadlineMillis() != Expirable.NEVER) {
                drawn.accept(entry);
              }
            });
  }

  private void drawOfAll(long size, Consumer<Entry> drawn) {
    long stretch = 0;
    long rank = rankIn(stretch, size);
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
          rank = rankIn(++stretch, size);
        }
        passed += range.size;
      }
    }
  }

  /** Any rank within one of so many stretches; behind the last stretch, one that no key has. */
  private long rankIn(long stretch, long stretches) {
    long first = stretch * population / stretches;
    long end = (stretch + 1) * population / stretches;
    return first + Math.floorMod(chance.getAsLong(), end - first);
  }
}
