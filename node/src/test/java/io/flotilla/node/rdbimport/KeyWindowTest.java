package io.flotilla.node.rdbimport;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.rdbimport.KeyBatchLoader.Item;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.testing.TestSeed;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class KeyWindowTest {
  @Test
  void lanesReturnEveryKeyUnchangedInSlotOrder() {
    Random random = new Random(TestSeed.get());
    KeyWindow window = new KeyWindow(KeyWindow.MIN_BYTES);
    List<Item> added = new ArrayList<>();
    for (int i = 0; !window.isFull(); i++) {
      byte[] payload = new byte[1 + random.nextInt(2000)];
      random.nextBytes(payload);
      added.add(
          new Item(
              i % 10 == 0 ? 3 : 0,
              Ascii.bytes("k" + i),
              ByteBuffer.wrap(payload).position(1),
              i % 2 == 0,
              random.nextLong(),
              "type" + i % 3,
              i));
      window.add(added.getLast());
    }
    added.sort(Comparator.comparingInt(item -> Databases.owningSlot(item.database, item.key)));

    List<List<Item>> batches = new ArrayList<>();
    window.lanes().forEach(lane -> lane.forEachRemaining(batches::add));

    assertThat(batches).hasSizeGreaterThan(KeyBatchLoader.MAX_BATCHES);
    assertThat(batches.stream().flatMap(List::stream).map(KeyWindowTest::fields).toList())
        .isEqualTo(added.stream().map(KeyWindowTest::fields).toList());
  }

  @Test
  void windowsGrowWithinTheLimitAndShrinkAfterAnEmptyOne() {
    KeyWindow first = new KeyWindow(KeyWindow.MIN_BYTES);

    assertThat(fillWithMebibytes(first)).isEqualTo(4);
    assertThat(fillWithMebibytes(first.next(Long.MAX_VALUE))).isEqualTo(16);
    assertThat(fillWithMebibytes(first.next(6 << 20))).isEqualTo(6);
    assertThat(fillWithMebibytes(first.next(0))).isEqualTo(4);
    assertThat(fillWithMebibytes(first.next(Long.MAX_VALUE).next(Long.MAX_VALUE))).isEqualTo(4);
  }

  private static int fillWithMebibytes(KeyWindow window) {
    Item item = new Item(0, new byte[0], ByteBuffer.allocate(1 << 20), true, 0, "string", 1);
    int count = 0;
    for (; !window.isFull(); count++) {
      window.add(item);
    }
    return count;
  }

  private static List<Object> fields(Item item) {
    return List.of(
        item.database,
        Ascii.text(item.key),
        item.payload,
        item.packed,
        item.expiresAtMillis,
        item.type,
        item.elements);
  }
}
