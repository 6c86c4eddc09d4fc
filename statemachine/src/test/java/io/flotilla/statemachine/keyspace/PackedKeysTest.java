package io.flotilla.statemachine.keyspace;

import static io.flotilla.statemachine.expiry.Expirable.NEVER;
import static io.flotilla.statemachine.keyspace.SampleValues.HASH;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.PackedValue.Format;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.snapshot.ChunkReader;
import io.flotilla.statemachine.snapshot.ChunkWriter;
import io.flotilla.statemachine.snapshot.Digest;
import io.flotilla.statemachine.snapshot.KeyByKeyLoader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.LongStream;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/** Packing is invisible: the keyspace behaves like a map of objects, whatever its pages hold. */
class PackedKeysTest {
  private static final int KEYS = 2000;
  private static final List<Format> FORMATS = List.of(Format.values());
  private static final byte[] KEY = Ascii.bytes("key");

  private record Stored(Value value, long expiresAt, long version) {}

  private record RunningWalk(KeyspaceWalk walk, Digest digest, String expected) {}

  private final Databases databases = packedDatabases();
  private final Keyspace keyspace = databases.at(0);

  private static Databases packedDatabases() {
    Databases databases = new Databases(HASH);
    databases.countPackedSizes(true);
    return databases;
  }

  @Property(tries = 30)
  void matchesModelThroughGrowthShrinkingCompactionAndWalks(@ForAll long seed) {
    History history = new History(seed);
    for (int deletePercent : new int[] {5, 30, 95, 5, 100}) {
      for (int i = 0; i < 3 * KEYS; i++) {
        history.write(deletePercent);
        if (i % 200 == 0) {
          history.advanceWalks();
        }
      }
      history.assertMatchesModel();
    }
  }

  @Property(tries = 20)
  void snapshotWrittenDuringWritesLoadsAsKeyByKey(@ForAll long seed) throws IOException {
    History history = new History(seed);
    history.write(5, history.random.nextInt(3 * KEYS));
    History loaded = new History(~seed);
    loaded.model.putAll(history.model);
    loaded.index = history.index;
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    ChunkWriter writer = new ChunkWriter(out::writeBytes);
    writer.header(KEY);
    KeyspaceWalk walk = requireNonNull(history.keyspace.beginWalk(writer));
    int writesPerStep = history.random.nextInt(3) * history.random.nextInt(50);
    while (walk.step(1)) {
      history.write(30, writesPerStep);
    }
    writer.end();

    new ChunkReader(new ByteArrayInputStream(out.toByteArray()))
        .read(header -> database -> loaded.keyspace);

    new KeyByKeyLoader(packedDatabases().at(0))
        .assertLoadsSameAs(loaded.keyspace, out.toByteArray());
    loaded.assertMatchesModel();
    loaded.write(50, 2 * KEYS);
    loaded.assertMatchesModel();
  }

  /** No walk emits these runs: unsorted, of several slots, overlapping, or cut short. */
  @Property(tries = 20)
  void loaderAcceptsAnyRuns(@ForAll long seed) {
    History history = new History(seed);
    history.write(0, 2 * KEYS);
    History loaded = new History(seed);
    loaded.model.putAll(history.model);
    List<String> names = new ArrayList<>(new TreeSet<>(history.model.keySet()));
    Collections.shuffle(names, history.random);
    KeyspaceLoader loader = new KeyspaceLoader(loaded.keyspace);
    while (!names.isEmpty()) {
      List<String> run = names.subList(0, Math.min(names.size(), history.random.nextInt(600)));
      if (history.random.nextInt(4) > 0) {
        run.sort(
            Comparator.comparing((String name) -> name.startsWith("k"))
                .thenComparing(name -> HASH.hash(Ascii.bytes(name)), Long::compareUnsigned));
      }
      long tagged = run.stream().filter(name -> name.startsWith("{")).count();
      loader.beginRun(history.random.nextInt(4) > 0 ? (int) tagged : history.random.nextInt(600));
      for (String name : run) {
        Stored each = requireNonNull(history.model.get(name));
        loader.add(Ascii.bytes(name), each.value.copy(), each.expiresAt, each.version);
      }
      run.clear();
    }
    loader.flush();
    loaded.assertMatchesModel();
  }

  /** Random writes and walks, on a keyspace and on its model. */
  private static final class History {
    private final Keyspace keyspace = packedDatabases().at(0);
    private final Map<String, Stored> model = new HashMap<>();
    private final List<RunningWalk> walks = new ArrayList<>();
    private final Random random;
    private final int maxLength;
    private long index;

    History(long seed) {
      random = new Random(seed);
      maxLength = random.nextBoolean() ? 80 : PackedRecord.MAX_BYTES + 200;
    }

    void write(int deletePercent, int count) {
      for (int i = 0; i < count; i++) {
        write(deletePercent);
      }
    }

    void write(int deletePercent) {
      int number = random.nextInt(KEYS);
      String name = (number % 50 == 0 ? "k".repeat(number) : "{tag}") + number;
      byte[] key = Ascii.bytes(name);
      long expiresAt = random.nextBoolean() ? NEVER : 1 + random.nextInt(1000);
      Stored old = model.get(name);
      keyspace.beginWrite(0, ++index);
      if (random.nextInt(100) < deletePercent) {
        assertThat(keyspace.take(key) != null).isEqualTo(model.remove(name) != null);
      } else if (old != null && random.nextInt(4) == 0) {
        keyspace.setExpiresAt(key, expiresAt, "expire");
        model.put(name, new Stored(old.value, expiresAt, index));
      } else {
        Format format = FORMATS.get(random.nextInt(FORMATS.size()));
        Value value = SampleValues.of(format, random.nextInt(maxLength), random);
        if (old != null && random.nextBoolean()) {
          keyspace.changed(key, value.copy());
          expiresAt = old.expiresAt;
        } else {
          keyspace.putSilently(key, value.copy(), expiresAt);
        }
        model.put(name, new Stored(value, expiresAt, index));
      }
    }

    void advanceWalks() {
      int chosen = random.nextInt(KeyspaceWalk.MAX_WALKS);
      if (chosen >= walks.size()) {
        Digest digest = new Digest();
        walks.add(new RunningWalk(requireNonNull(keyspace.beginWalk(digest)), digest, digest()));
      } else if (random.nextInt(8) == 0) {
        walks.remove(chosen).walk.close();
      } else if (!walks.get(chosen).walk.step(1 << (10 + random.nextInt(14)))) {
        RunningWalk done = walks.remove(chosen);
        assertThat(done.digest.hex()).isEqualTo(done.expected);
      }
    }

    private String digest() {
      Digest digest = new Digest();
      model.forEach(
          (name, each) -> digest.key(Ascii.bytes(name), each.value, each.expiresAt, each.version));
      return digest.hex();
    }

    void assertMatchesModel() {
      Digest lookedUp = new Digest();
      Keyspace restored = packedDatabases().at(0);
      model.forEach((name, each) -> {
        byte[] key = Ascii.bytes(name);
        Value value = requireNonNull(keyspace.readAny(key));
        lookedUp.key(key, value, keyspace.expiresAtMillis(key), keyspace.versionOf(key));
        restored.restore(key, each.value, each.expiresAt, each.version);
      });
      assertThat(lookedUp.hex()).isEqualTo(digest());
      assertThat(keyspace.size()).isEqualTo(model.size());
      assertThat(keyspace.bytes()).isEqualTo(restored.bytes());

      List<Long> times =
          model.values().stream().map(Stored::expiresAt).filter(t -> t != NEVER).sorted().toList();
      List<Long> sampled = new ArrayList<>();
      keyspace
          .expiryIndex()
          .visit(
              LongStream.iterate(0, rank -> rank + 1).iterator()::nextLong,
              entry -> sampled.add(entry.keyExpiresAtMillis()));
      assertThat(sampled.stream().sorted().toList()).isEqualTo(times);
      assertThat(keyspace.sizeWithTtl()).isEqualTo(times.size());
      assertThat(keyspace.firstExpiresAtMillis()).isEqualTo(times.isEmpty() ? NEVER : times.get(0));
      assertThat(keyspace.expiryIndex().due(20, KEYS))
          .hasSameSizeAs(times.stream().filter(time -> time <= 20).toList());
    }
  }

  @Example
  void keysWithEqualStoredHashBitsAreOrderedByTheirWholeHash() {
    byte[] lower = Ascii.bytes("{t}443259");
    byte[] higher = Ascii.bytes("{t}621698");
    assertThat(HASH.hash(higher) - HASH.hash(lower)).isPositive();
    assertThat(Long.numberOfLeadingZeros(HASH.hash(higher) ^ HASH.hash(lower))).isGreaterThan(38);
    for (List<byte[]> order : List.of(List.of(lower, higher), List.of(higher, lower))) {
      keyspace.clear(slot -> true);
      order.forEach(key -> keyspace.changed(key, StringValue.of(key)));
      assertThat(keysFrom(lower)).containsExactly(lower, higher);
      assertThat(keysFrom(higher)).containsExactly(higher);
      assertThat(requireNonNull(keyspace.read(higher, DataType.STRING)).bytes()).isEqualTo(higher);
    }
  }

  private List<byte[]> keysFrom(byte[] first) {
    List<byte[]> keys = new ArrayList<>();
    keyspace.visitSlot(keyspace.slotOf(first), HASH.hash(first), (key, type, at) -> keys.add(key));
    return keys;
  }

  @Example
  void namingOneKeyManyTimesMakesFewCopies() {
    keyspace.restore(KEY, SampleValues.of(Format.SET, 900, new Random(1)), 50, 7);
    long bytes = keyspace.bytes();
    assertThat(readManyTimes()).hasSizeLessThan(10_000);
    assertThat(keyspace.bytes()).isEqualTo(bytes);
    assertThat(keyspace.expiresAtMillis(KEY)).isEqualTo(50);
    assertThat(keyspace.versionOf(KEY)).isEqualTo(7);
  }

  private Set<Value> readManyTimes() {
    Set<Value> copies = Collections.newSetFromMap(new IdentityHashMap<>());
    for (int i = 0; i < 20_000; i++) {
      copies.add(requireNonNull(keyspace.readAny(KEY)));
    }
    return copies;
  }

  /** An HEXPIRE that sets no TTL still converts the encoding. Only one replica served the reads. */
  @Property
  void unreportedConversionIsKeptAndCounted(@ForAll boolean afterManyReads) {
    keyspace.restore(KEY, SampleValues.of(Format.HASH, 900, new Random(1)), NEVER, 7);
    if (afterManyReads) {
      assertThat(readManyTimes()).hasSizeLessThan(10_000);
    }
    databases.beginWrite(1, 8);
    requireNonNull(keyspace.modify(KEY, DataType.HASH)).enableFieldExpiry();
    databases.endCommand();
    assertThat(keyspace.versionOf(KEY)).isEqualTo(7);
    long bytes = keyspace.bytes();
    Value value = requireNonNull(keyspace.take(KEY));
    assertThat(value.encoding()).isEqualTo("listpackex");
    Keyspace restored = packedDatabases().at(0);
    restored.restore(KEY, value, NEVER, 7);
    assertThat(bytes).isEqualTo(restored.bytes());
  }

  @Example
  void raisingTheLevelRecountsExistingKeys() {
    databases.countPackedSizes(false);
    keyspace.changed(new byte[16], StringValue.of(new byte[64]));
    databases.hide(SlotSet.ALL);
    assertThat(keyspace.bytesOfAllSlots()).isEqualTo(152);
    databases.countPackedSizes(true);
    assertThat(keyspace.bytesOfAllSlots()).isEqualTo(121);
    databases.hide(SlotSet.NONE);
    assertThat(keyspace.bytesOfAllSlots()).isEqualTo(121);
  }
}
