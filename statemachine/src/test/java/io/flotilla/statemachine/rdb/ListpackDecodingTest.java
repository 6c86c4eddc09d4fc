package io.flotilla.statemachine.rdb;

import static io.flotilla.statemachine.rdb.DumpPayloadTest.HASH;
import static io.flotilla.statemachine.rdb.DumpPayloadTest.LIMITS;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.ByteSource.CorruptException;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.datatypes.PackedElements;
import io.flotilla.statemachine.datatypes.SetValue;
import io.flotilla.statemachine.datatypes.Value;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

/**
 * Listpacks and intsets are copied into values without unpacking their elements. The result must be
 * that of the plain encoding, which is decoded element by element, whichever forms a writer chose.
 */
class ListpackDecodingTest {
  private static final List<String> SCORES =
      List.of("-inf", "-1.5", "-0", "0", "0", "3", "3.0", "9007199254740993", "inf");

  @Property(tries = 500)
  void hashEqualsPlainHash(@ForAll long seed) {
    Random random = new Random(seed);
    List<String> elements = elements(random, 2 * (1 + random.nextInt(30)));

    assertThat(outcome(RdbType.HASH_LISTPACK, to -> to.string(listpack(elements, random))))
        .isEqualTo(outcome(RdbType.HASH, to -> plain(to, elements.size() / 2, elements)));
  }

  @Property(tries = 500)
  void sortedSetEqualsPlainSortedSet(@ForAll long seed) {
    Random random = new Random(seed);
    List<String> members = new ArrayList<>(elements(random, 1 + random.nextInt(12)));
    if (random.nextBoolean()) {
      members.sort(Comparator.naturalOrder());
    }
    List<String> pairs = new ArrayList<>();
    int score = 0;
    for (String member : members) {
      score = random.nextInt(20) == 0 ? 0 : Math.min(score + random.nextInt(3), SCORES.size() - 1);
      pairs.add(member);
      pairs.add(random.nextInt(100) == 0 ? "nan" : SCORES.get(score));
    }

    assertThat(outcome(RdbType.SORTED_SET_LISTPACK, to -> to.string(listpack(pairs, random))))
        .isEqualTo(outcome(RdbType.SORTED_SET, to -> plain(to, members.size(), pairs)));
  }

  @Property(tries = 100)
  void listEqualsPlainList(@ForAll long seed) {
    Random random = new Random(seed);
    List<List<String>> nodes =
        IntStream.rangeClosed(0, random.nextInt(8))
            .mapToObj(i -> elements(random, 1 + random.nextInt(random.nextBoolean() ? 3 : 2000)))
            .toList();
    List<String> all = nodes.stream().flatMap(List::stream).toList();

    assertThat(
            outcome(
                RdbType.LIST_QUICKLIST_2,
                to -> {
                  to.length(nodes.size());
                  for (List<String> node : nodes) {
                    to.length(2); // a packed node
                    to.string(listpack(node, random));
                  }
                }))
        .isEqualTo(outcome(RdbType.LIST, to -> plain(to, all.size(), all)));
  }

  /** Without a meter, common entries take a faster path. */
  @Property(tries = 2000)
  void meterDoesNotChangeTheOutcomeOfADamagedListpack(@ForAll long seed) {
    Random random = new Random(seed);
    byte[] damaged = listpack(elements(random, 4), random);
    damaged[random.nextInt(damaged.length)] = (byte) random.nextInt();
    RestoreMeter meter =
        new RestoreMeter() {
          @Override
          public void stored(long bytes) {}

          @Override
          public void unpacked(long bytes) {}

          @Override
          public void repeated(long bytes, boolean storedAgain) {}
        };

    assertThat(parsed(damaged, RestoreMeter.UNLIMITED)).isEqualTo(parsed(damaged, meter));
  }

  private static String parsed(byte[] listpack, RestoreMeter meter) {
    try {
      PackedElements elements = PackedEncodings.listpack(listpack, meter, true);
      return Arrays.toString(Arrays.copyOf(elements.array(), elements.end()));
    } catch (CorruptException rejected) {
      return "rejected: " + rejected.getMessage();
    }
  }

  @Example
  void intsetOfAnyWidthEqualsPlainSet() {
    for (int count : List.of(1, LIMITS.setMaxIntsetEntries(), LIMITS.setMaxIntsetEntries() + 1)) {
      List<String> members = IntStream.range(0, count).mapToObj(i -> "" + (7 * i - 900)).toList();
      for (int width : List.of(2, 4, 8)) {
        assertThat(outcome(RdbType.SET_INTSET, to -> to.string(intset(members, width))))
            .isEqualTo(outcome(RdbType.SET, to -> plain(to, count, members)));
      }
    }
  }

  @Example
  void wideIntsetAcceptsMoreMembers() {
    byte[] payload = payload(RdbType.SET_INTSET, to -> to.string(intset(List.of("-1", "5"), 4)));
    SetValue set = (SetValue) DumpPayloadTest.restored(payload);

    set.add(Ascii.bytes("2"), LIMITS);
    set.add(Ascii.bytes("5000000000"), LIMITS);

    assertThat(DumpPayloadTest.content(set)).containsExactly("-1", "2", "5", "5000000000");
  }

  /** Short elements, many of them at the limits of an integer form, and some equal. */
  private static List<String> elements(Random random, int count) {
    return IntStream.range(0, count)
        .mapToObj(i ->
            switch (random.nextInt(5)) {
              case 0 ->
                  Long.toString(
                      (random.nextBoolean() ? 1L : -1L) * (1L << random.nextInt(64))
                          - random.nextInt(2));
              case 1 -> "x".repeat(random.nextInt(65));
              case 2 -> (random.nextBoolean() ? "0" : "-0") + random.nextInt(1000);
              default -> "element:" + random.nextInt(1000);
            })
        .toList();
  }

  private static void plain(RdbWriter to, int count, List<String> elements) {
    to.length(count);
    for (String element : elements) {
      to.length(element.length());
      element.chars().forEach(each -> to.littleEndian(each, 1));
    }
  }

  private static byte[] intset(List<String> members, int width) {
    ByteSink sink = new ByteSink(64);
    RdbWriter writer = new RdbWriter(sink);
    writer.littleEndian(width, 4);
    writer.littleEndian(members.size(), 4);
    members.forEach(member -> writer.littleEndian(Long.parseLong(member), width));
    return sink.toByteArray();
  }

  /** Builds a listpack in which each element has any of the forms that can hold it. */
  private static byte[] listpack(List<String> elements, Random random) {
    ListpackBuilder pack = new ListpackBuilder();
    for (String element : elements) {
      List<byte[]> forms = forms(Ascii.bytes(element));
      byte[] form = forms.get(random.nextInt(forms.size()));
      pack.packed(form, 0, form.length);
    }
    ByteSink sink = new ByteSink(64);
    pack.drainTo(new RdbWriter(sink));
    return new RdbSource(sink.array(), 0, sink.size()).string();
  }

  private static List<byte[]> forms(byte[] text) {
    List<byte[]> forms = new ArrayList<>();
    if (text.length < 64) {
      forms.add(form(0x80 | text.length, 0, 0, text));
    }
    forms.add(form(0xe0, text.length, 1, text));
    forms.add(form(0xf0, text.length, 4, text));
    if (Integers.isStrict(text)) {
      long value = Integers.parseStrict(text);
      if (value >= 0 && value < 128) {
        forms.add(form((int) value, 0, 0, new byte[0]));
      }
      if (value >= -4096 && value < 4096) {
        forms.add(form(0xc0 | (int) ((value >> 8) & 0x1f), value, 1, new byte[0]));
      }
      int[] widths = {2, 3, 4, 8};
      for (int i = 0; i < widths.length; i++) {
        int unused = Long.SIZE - Byte.SIZE * widths[i];
        if ((value << unused) >> unused == value) {
          forms.add(form(0xf1 + i, value, widths[i], new byte[0]));
        }
      }
    }
    return forms;
  }

  private static byte[] form(int tag, long number, int numberBytes, byte[] text) {
    ByteSink sink = new ByteSink(16).u8(tag);
    new RdbWriter(sink).littleEndian(number, numberBytes);
    return sink.raw(text, 0, text.length).toByteArray();
  }

  private static byte[] payload(int type, Consumer<RdbWriter> content) {
    ByteSink sink = new ByteSink(64).u8(type);
    content.accept(new RdbWriter(sink));
    return LegacyPayloads.payload(sink.toByteArray());
  }

  /** Describes the decoded value, including the packed bytes of its elements, or the rejection. */
  private static String outcome(int type, Consumer<RdbWriter> content) {
    try {
      Value value = DumpPayload.restore(payload(type, content), HASH, LIMITS).value();
      return value.encoding()
          + " "
          + value.footprint()
          + " "
          + Arrays.toString(DumpPayload.of(value));
    } catch (CorruptException rejected) {
      return "rejected: " + rejected.getMessage();
    }
  }
}
