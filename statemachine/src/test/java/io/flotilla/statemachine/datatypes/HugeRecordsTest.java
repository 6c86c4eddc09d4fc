package io.flotilla.statemachine.datatypes;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.testing.TestSeed;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Tests records large enough to get their own leaf, mixed with small ones. */
class HugeRecordsTest {
  private final HashedRecords records = new HashedRecords(new SipHash(1, 2), HashedRecords.ELEMENT);

  @Test
  void hugeRecordIsNotCopiedWhenNeighborsChange() {
    byte[] name = Ascii.bytes("huge");
    records.put(name, PackedElement.of(new byte[100_000]));
    byte[] array = arrayOf(name);
    for (int i = 0; i < 200; i++) {
      records.put(Ascii.bytes("small" + i), PackedElement.of(name));
      records.remove(Ascii.bytes("small" + i / 2));
    }
    assertThat(arrayOf(name)).isSameAs(array);
  }

  @Test
  void hugeAndSmallRecordsReplaceEachOther() {
    Random random = new Random(TestSeed.get());
    Map<String, Integer> lengths = new TreeMap<>();
    for (int i = 0; i < 1500; i++) {
      String name = "m" + random.nextInt(150);
      if (random.nextInt(4) == 0) {
        assertThat(records.remove(Ascii.bytes(name))).isEqualTo(lengths.remove(name) != null);
      } else {
        int length = random.nextInt(5) == 0 ? 9000 + i : random.nextInt(40);
        assertThat(records.put(Ascii.bytes(name), PackedElement.of(new byte[length])))
            .isEqualTo(lengths.put(name, length) == null);
      }
      records.validate();
    }
    Map<String, Integer> found = new TreeMap<>();
    records.forEach((array, member, value) ->
        found.put(
            Ascii.text(PackedElement.bytes(array, member)),
            PackedElement.unpackedLength(array, value)));
    assertThat(found).isEqualTo(lengths);
  }

  private byte[] arrayOf(byte[] member) {
    byte[][] found = new byte[1][];
    records.visit(member, (array, memberAt, payloadAt) -> found[0] = array);
    return found[0];
  }
}
