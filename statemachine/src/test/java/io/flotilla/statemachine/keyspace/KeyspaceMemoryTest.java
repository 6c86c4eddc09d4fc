package io.flotilla.statemachine.keyspace;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.datatypes.PackedValue.Format;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Small keys take few objects, and the heap that they use follows the counted bytes. */
class KeyspaceMemoryTest {
  private static final int KEYS = 10_000;

  private final Databases databases = new Databases(SampleValues.HASH);
  private final Keyspace keyspace = databases.at(0);
  private final Random random = new Random(1);

  @ParameterizedTest
  @EnumSource
  void memoryFollowsTheDataUnderChurn(Format format) throws IllegalAccessException {
    databases.countPackedSizes(true);
    for (int maxLength : new int[] {200, 200, 200, 400, 50, 200}) {
      overwriteAll(format, maxLength);
      assertCompact();
    }
    for (int i = 0; i < KEYS; i++) {
      if (i % 10 != 0) {
        keyspace.remove(key(i), NotificationClass.GENERIC, "del");
      }
    }
    assertCompact();

    overwriteAll(format, 200);
    keyspace.beginWrite(900, 2);
    keyspace.due(900, KEYS, keyspace::expire);
    assertThat(keyspace.size()).isBetween(KEYS / 20L, KEYS / 5L);
    assertCompact();
  }

  @Test
  void memoryFollowsTheDataUnderEviction() throws IllegalAccessException {
    databases.countPackedSizes(true);
    databases.accessStats().settings(new MemorySettings(1, EvictionPolicy.ALLKEYS_LRU, 5, 10, 1));
    for (int round = 0; round < 3; round++) {
      overwriteAll(Format.STRING, 200);
      while (keyspace.size() > KEYS / 5) {
        List<Runnable> evictions = new ArrayList<>();
        new EvictionSampler(databases, 0, random::nextLong)
            .choose(
                50_000,
                (database, key, version) -> evictions.add(() -> keyspace.evict(key, version)));
        long before = keyspace.size();
        evictions.forEach(Runnable::run);
        assertThat(keyspace.size()).isLessThan(before);
      }
      assertCompact();
    }
  }

  private void overwriteAll(Format format, int maxLength) {
    for (int i = 0; i < KEYS; i++) {
      int length = random.nextInt(maxLength);
      keyspace.putSilently(
          key(i), SampleValues.of(format, length, random), 1 + random.nextInt(999));
    }
  }

  private static byte[] key(int number) {
    return Ascii.bytes("{tag}:" + number);
  }

  private void assertCompact() throws IllegalAccessException {
    Set<Object> objects = Collections.newSetFromMap(new IdentityHashMap<>());
    long heapBytes = measure(keyspace.table(keyspace.slotOf(key(0))), objects);
    assertThat((long) objects.size()).isLessThan(keyspace.size() / 6);
    assertThat((double) heapBytes / keyspace.bytesOfAllSlots()).isBetween(0.8, 1.3);
  }

  /** Estimates the size of the reachable objects that are not in the set, and adds them to it. */
  private static long measure(@Nullable Object object, Set<Object> seen)
      throws IllegalAccessException {
    if (object == null || !seen.add(object)) {
      return 0;
    }
    long bytes = 16;
    switch (object) {
      case byte[] array -> bytes += array.length;
      case long[] array -> bytes += 8L * array.length;
      case Object[] array -> {
        for (Object element : array) {
          bytes += 4 + measure(element, seen);
        }
      }
      default -> {
        for (Field field : object.getClass().getDeclaredFields()) {
          if (!Modifier.isStatic(field.getModifiers())) {
            field.setAccessible(true);
            bytes += 4 + (field.getType().isPrimitive() ? 0 : measure(field.get(object), seen));
          }
        }
      }
    }
    return bytes;
  }
}
