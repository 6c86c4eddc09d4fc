package io.flotilla.statemachine.keyspace;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.expiry.Expirable;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;

/**
 * Compares the keyspace with a reference model, a map, under random operations. Keys are chosen so
 * that slots hold none, one or many, and one hash tag holds enough to split ranges and double
 * directories. Deletions come in waves, so that ranges merge again. Half of the key groups are
 * prefetched, which must not hide the effects of the group's own operations.
 */
class KeyspaceModelTest {
  private static final SipHash HASH = new SipHash(7, 11);

  /** The number of keys prefetched at once. */
  private static final int GROUP = 16;

  /** A key in the reference model. */
  private record ModelEntry(String text, long expiresAt, long version) {}

  private final Keyspace keyspace = new Keyspace(HASH);
  private final Map<String, ModelEntry> model = new TreeMap<>();
  private final Map<Integer, Long> lastDeletions = new HashMap<>();
  private long now = 1_000_000;
  private long index;

  @Property(tries = 25)
  void matchesModelForRandomHistories(
      @ForAll long seed, @ForAll @IntRange(min = 1, max = 6000) int keys) {
    Random random = new Random(seed);
    for (int wave = 0; wave < 4; wave++) {
      int deletions = wave % 2 == 0 ? 2 : 7; // out of ten: a growing wave, then a shrinking one
      for (int step = 0; step < keys; step += GROUP) {
        byte[][] group = group(random, keys);
        if (random.nextBoolean()) {
          keyspace.prefetch(group, GROUP);
        }
        for (byte[] key : group) {
          index++;
          keyspace.beginWrite(now, index);
          int roll = random.nextInt(10);
          if (roll < deletions) {
            delete(key);
          } else if (roll < 8) {
            set(key, "v" + index);
          } else if (roll == 8) {
            expire(key, random.nextBoolean() ? now + 1 + random.nextInt(50) : Expirable.NEVER);
          } else {
            now += random.nextInt(3);
          }
          if (random.nextInt(2 * keys) == 0) {
            clear(HashSlot.of(group[GROUP - 1]));
          }
          assertMatchesModel(key);
        }
      }
      assertMatchesModel();
    }
  }

  /** Returns a group of keys with some duplicates. */
  private static byte[][] group(Random random, int keys) {
    byte[][] group = new byte[GROUP][];
    for (int i = 0; i < GROUP; i++) {
      group[i] =
          i > 0 && random.nextInt(3) == 0
              ? group[random.nextInt(i)].clone()
              : Ascii.bytes(key(random, keys));
    }
    return group;
  }

  private static String key(Random random, int keys) {
    int number = random.nextInt(keys);
    return number % 3 == 0 ? "key:" + number : "{tag}:" + number;
  }

  private void set(byte[] bytes, String text) {
    String key = Ascii.text(bytes);
    removeIfExpired(key);
    keyspace.put(bytes, StringValue.of(Ascii.bytes(text)), NotificationClass.STRING, "set");
    model.put(key, new ModelEntry(text, Expirable.NEVER, index));
  }

  private void delete(byte[] bytes) {
    String key = Ascii.text(bytes);
    removeIfExpired(key);
    boolean existed = keyspace.remove(bytes, NotificationClass.GENERIC, "del");
    assertThat(existed).isEqualTo(model.remove(key) != null);
    if (existed) {
      lastDeletions.put(HashSlot.of(bytes), index);
    }
  }

  private void clear(int slot) {
    index++;
    keyspace.beginWrite(now, index);
    boolean heldKeys = keyspace.sizeOfSlot(slot) > 0;
    keyspace.clear(each -> each == slot);
    model.keySet().removeIf(key -> HashSlot.of(Ascii.bytes(key)) == slot);
    if (heldKeys) {
      lastDeletions.put(slot, index);
    }
  }

  private void expire(byte[] bytes, long expiresAt) {
    String key = Ascii.text(bytes);
    removeIfExpired(key);
    boolean existed = keyspace.setExpiresAt(bytes, expiresAt, "expire");
    ModelEntry known = model.get(key);
    assertThat(existed).isEqualTo(known != null);
    if (known != null) {
      model.put(key, new ModelEntry(known.text, expiresAt, index));
    }
  }

  /** A write that encounters an expired key removes it. */
  private void removeIfExpired(String key) {
    ModelEntry known = model.get(key);
    if (known != null && isDue(known)) {
      model.remove(key);
      lastDeletions.put(HashSlot.of(Ascii.bytes(key)), index);
    }
  }

  private boolean isDue(ModelEntry known) {
    return known.expiresAt != Expirable.NEVER && known.expiresAt <= now;
  }

  private void assertMatchesModel(byte[] bytes) {
    keyspace.beginRead(now, now);
    ModelEntry known = model.get(Ascii.text(bytes));
    StringValue value = keyspace.read(bytes, DataType.STRING);
    if (known == null || isDue(known)) {
      assertThat(value).isNull();
    } else {
      assertThat(Ascii.text(Objects.requireNonNull(value).bytes())).isEqualTo(known.text);
    }
  }

  private void assertMatchesModel() {
    keyspace.beginRead(now, now);
    assertThat(keyspace.size()).isEqualTo(model.size());
    Map<Integer, Integer> sizes = new HashMap<>();
    model.forEach((key, known) -> {
      byte[] bytes = Ascii.bytes(key);
      sizes.merge(HashSlot.of(bytes), 1, Integer::sum);
      StringValue value = keyspace.read(bytes, DataType.STRING);
      if (isDue(known)) {
        assertThat(value).as("an expired key is absent before the sweep").isNull();
      } else {
        assertThat(Ascii.text(Objects.requireNonNull(value).bytes())).isEqualTo(known.text);
        assertThat(keyspace.expiresAtMillis(bytes)).isEqualTo(known.expiresAt);
        assertThat(keyspace.versionOf(bytes)).isEqualTo(known.version);
      }
    });
    lastDeletions.forEach(
        (slot, deletion) -> assertThat(keyspace.lastDeletion(slot)).isEqualTo(deletion));
    int visited = 0;
    for (int slot = keyspace.nextSlotWithKeys(0);
        slot < HashSlot.COUNT;
        slot = keyspace.nextSlotWithKeys(slot + 1)) {
      assertThat(keyspace.sizeOfSlot(slot)).isEqualTo(sizes.get(slot));
      visited += visitedInOrder(slot);
    }
    assertThat(visited)
        .isEqualTo((int) model.values().stream().filter(known -> !isDue(known)).count());
    List<String> due = new ArrayList<>();
    keyspace.due(now, Integer.MAX_VALUE, key -> due.add(Ascii.text(key)));
    assertThat(due)
        .containsExactlyInAnyOrderElementsOf(
            model.entrySet().stream()
                .filter(entry -> isDue(entry.getValue()))
                .map(Map.Entry::getKey)
                .toList());
  }

  private int visitedInOrder(int slot) {
    List<byte[]> keys = new ArrayList<>();
    keyspace.visitSlot(slot, 0, (key, value, expiresAt) -> keys.add(key));
    for (int i = 1; i < keys.size(); i++) {
      assertThat(Long.compareUnsigned(HASH.hash(keys.get(i - 1)), HASH.hash(keys.get(i))))
          .isNegative();
    }
    if (!keys.isEmpty()) {
      byte[] middle = keys.get(keys.size() / 2);
      List<byte[]> rest = new ArrayList<>();
      keyspace.visitSlot(slot, HASH.hash(middle), (key, value, expiresAt) -> rest.add(key));
      assertThat(rest)
          .as("iteration starts at the given hash")
          .containsExactlyElementsOf(keys.subList(keys.size() / 2, keys.size()));
    }
    return keys.size();
  }

  /** SCAN and digests require that the order depends only on the keys, not on their history. */
  @Property(tries = 20)
  void orderDoesNotDependOnHistory(@ForAll long seed) {
    Random random = new Random(seed);
    Keyspace other = new Keyspace(HASH);
    for (int i = 0; i < 3000; i++) {
      index++;
      keyspace.beginWrite(now, index);
      keyspace.put(Ascii.bytes("{t}" + i), value("x"), NotificationClass.STRING, "set");
    }
    List<Integer> order = new ArrayList<>();
    for (int i = 0; i < 5000; i++) {
      order.add(i);
    }
    java.util.Collections.shuffle(order, random);
    for (int i : order) {
      other.beginWrite(now, ++index);
      other.put(Ascii.bytes("{t}" + i), value("x"), NotificationClass.STRING, "set");
    }
    for (int i = 3000; i < 5000; i++) {
      other.beginWrite(now, ++index);
      other.remove(Ascii.bytes("{t}" + i), NotificationClass.GENERIC, "del");
    }
    assertThat(walked(other)).isEqualTo(walked(keyspace));
  }

  private static List<String> walked(Keyspace keyspace) {
    List<String> keys = new ArrayList<>();
    keyspace.visitSlot(
        HashSlot.of(Ascii.bytes("{t}")), 0, (key, value, expiresAt) -> keys.add(Ascii.text(key)));
    return keys;
  }

  private static Value value(String text) {
    return StringValue.of(Ascii.bytes(text));
  }

  /**
   * A read must not depend on an expiration time that the replicated clock has not reached. It
   * reports this, and the node commits a time entry first.
   */
  @Test
  void expiryAheadOfReplicatedClockIsReported() {
    byte[] key = Ascii.bytes("k");
    keyspace.beginWrite(1000, 1);
    keyspace.put(key, value("v"), NotificationClass.STRING, "set");
    keyspace.setExpiresAt(key, 1500, "expire");

    keyspace.beginRead(1499, 1000);
    assertThat(keyspace.exists(key)).isTrue();
    assertThat(keyspace.needsClockAdvance()).isFalse();

    keyspace.beginRead(1500, 1000);
    assertThat(keyspace.exists(key)).isFalse();
    assertThat(keyspace.needsClockAdvance()).isTrue();

    keyspace.beginRead(1500, 1500);
    assertThat(keyspace.exists(key)).isFalse();
    assertThat(keyspace.needsClockAdvance())
        .as("the replicated clock has caught up, so the expiry is final")
        .isFalse();
  }
}
