package io.flotilla.statemachine.rdb;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.datatypes.ListValue;
import io.flotilla.statemachine.datatypes.StreamBuilder;
import io.flotilla.statemachine.datatypes.StreamId;
import io.flotilla.statemachine.datatypes.StreamValue;
import java.util.Arrays;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The readers that copy plain listpacks agree with the general ones, also after any bit flip. */
final class PlainListpacksTest {
  private static final EncodingLimits LIMITS = EncodingLimits.DEFAULT;
  private static final StreamId NODE_ID = new StreamId(1000, 7);

  @Test
  void copiedListEqualsTheParsedOne() {
    ListpackBuilder pack = new ListpackBuilder();
    Stream.of("a", "", "5", "128", "-70000", "q1", "x".repeat(63))
        .forEach(element -> pack.add(Ascii.bytes(element)));
    assertThat(
            countAccepted(
                bytes(pack),
                listpack -> {
                  ListValue copied = ListValue.restoring(true);
                  if (!copied.tryRestoreFirst(listpack)) {
                    assertThat(copied.size()).isZero();
                    return false;
                  }
                  ListValue parsed = ListValue.restoring(true);
                  parsed.restoreAll(
                      PackedEncodings.listpack(listpack, RestoreMeter.UNLIMITED, true));
                  assertThat(DumpPayload.of(copied)).isEqualTo(DumpPayload.of(parsed));
                  assertThat(copied.size()).isEqualTo(parsed.size());
                  return true;
                }))
        .isPositive();
  }

  @Test
  void copiedNodeEqualsTheBlockOfItsEntries() {
    assertThat(countAccepted(node(1), PlainListpacksTest::isCopiedCorrectly)).isPositive();
  }

  @Test
  void nodeThatExceedsTheBytesOfABlockIsNotCopied() {
    assertThat(IntStream.range(0, 64).filter(length -> isCopiedCorrectly(node(length))).count())
        .isBetween(20L, 40L);
  }

  private static boolean isCopiedCorrectly(byte[] listpack) {
    StreamBuilder builder = new StreamBuilder(LIMITS);
    if (!builder.tryAddNode(NODE_ID, listpack)) {
      assertThat(builder.build().size()).isZero();
      return false;
    }
    assertThat(builder.tryAddNode(NODE_ID, listpack)).as("IDs must ascend").isFalse();
    StreamValue copied = builder.build();
    assertThat(encoded(copied)).isEqualTo(encoded(parse(listpack, copied)));
    return true;
  }

  /** A meter selects the general reader. */
  private static StreamValue parse(byte[] listpack, StreamValue metadata) {
    ByteSink sink = new ByteSink(0);
    RdbWriter writer = new RdbWriter(sink);
    writer.length(1);
    writer.length(2 * Long.BYTES);
    writer.rawId(NODE_ID);
    writer.string(listpack);
    LongStream.of(metadata.size(), metadata.lastId().ms(), metadata.lastId().seq(), 0)
        .forEach(writer::length);
    RdbSource source = new RdbSource(sink.array(), 0, sink.size());
    source.meter =
        new RestoreMeter() {
          @Override
          public void stored(long bytes) {}

          @Override
          public void unpacked(long bytes) {}

          @Override
          public void repeated(long bytes, boolean storedAgain) {}
        };
    return new RdbStream(source, LIMITS, RdbType.STREAM, RdbValidationErrors.throwing()).read();
  }

  private static byte[] encoded(StreamValue stream) {
    ByteSink sink = new ByteSink(0);
    stream.write(sink);
    return sink.toByteArray();
  }

  private static byte[] node(int valueBytes) {
    ListpackBuilder pack = new ListpackBuilder();
    LongStream.of(100, 0, 1).forEach(pack::add);
    pack.add(Ascii.bytes("f"));
    pack.add(0);
    for (int i = 0; i < 100; i++) {
      LongStream.of(RdbStream.SAME_FIELDS, i / 2 * 100L, i < 2 ? i : i % 2 - 7).forEach(pack::add);
      pack.add(Ascii.bytes("v".repeat(valueBytes)));
      pack.add(4);
    }
    return bytes(pack);
  }

  private static byte[] bytes(ListpackBuilder pack) {
    ByteSink sink = new ByteSink(0);
    pack.drainTo(new RdbWriter(sink));
    return new RdbSource(sink.array(), 0, sink.size()).string();
  }

  /** Checks the listpack and its prefixes, and returns how many bit flips the reader accepts. */
  private static int countAccepted(byte[] listpack, Predicate<byte[]> reader) {
    assertThat(reader.test(listpack)).isTrue();
    int accepted = 0;
    for (int at = 0; at < listpack.length; at++) {
      assertThat(reader.test(Arrays.copyOf(listpack, at))).isFalse();
      for (int bit = 0; bit < Byte.SIZE; bit++) {
        byte[] flipped = listpack.clone();
        flipped[at] ^= (byte) (1 << bit);
        accepted += reader.test(flipped) ? 1 : 0;
      }
    }
    return accepted;
  }
}
