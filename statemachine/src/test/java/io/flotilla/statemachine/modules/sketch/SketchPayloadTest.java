package io.flotilla.statemachine.modules.sketch;

import static io.flotilla.statemachine.apply.BudgetedShard.tokens;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.rdb.LegacyPayloads;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** The serialized forms of the probabilistic types, intact and corrupted. */
final class SketchPayloadTest {
  /** The RDB version and the checksum. */
  private static final int FOOTER_BYTES = 10;

  private static final String ITEMS = tokens(12, i -> "" + i);
  private static final byte[] EXTREME_BYTES = {0, 1, 0x3f, 0x40, 0x7f, -128, -127, -16, -1};

  private static final Sample BLOOM =
      new Sample(
          "BF",
          "BF.RESERVE k 0.01 4; BF.MADD k " + ITEMS,
          "BF.MADD k "
              + tokens(40, i -> "x" + i)
              + "; BF.MEXISTS k 1 y; BF.INFO k; BF.SCANDUMP k 1");
  private static final Sample CUCKOO =
      new Sample(
          "CF",
          "CF.RESERVE k 4 EXPANSION 2; CF.INSERT k ITEMS " + ITEMS,
          "CF.INSERT k ITEMS x x x x x y; CF.COUNT k 1; CF.DEL k x; CF.COMPACT k; CF.INFO k");

  private final Random random = new Random(TestSeed.get());
  private final SketchShard shard = new SketchShard();

  /** The commands that create the key k, and others that use all parts of its value. */
  record Sample(String prefix, String create, String use) {
    @Override
    public String toString() {
      return prefix;
    }
  }

  static Stream<Sample> filters() {
    return Stream.of(BLOOM, CUCKOO);
  }

  static Stream<Sample> samples() {
    return Stream.of(
        BLOOM,
        CUCKOO,
        new Sample(
            "CMS",
            "CMS.INITBYDIM k 3 2; CMS.INCRBY k " + ITEMS,
            "CMS.INCRBY k x 5; CMS.QUERY k 0 x; CMS.MERGE k 2 k k; CMS.INFO k"),
        new Sample(
            "TOPK",
            "TOPK.RESERVE k 3 2 2 0.9; TOPK.ADD k " + ITEMS,
            "TOPK.INCRBY k x 50 y 9; TOPK.QUERY k 1; TOPK.COUNT k x; TOPK.LIST k WITHCOUNT"),
        new Sample(
            "TDIGEST",
            "TDIGEST.CREATE k COMPRESSION 2; TDIGEST.ADD k " + ITEMS + " " + ITEMS,
            "TDIGEST.QUANTILE k 0 0.1 0.5 0.97 1; TDIGEST.CDF k -1 0 0.5 5 10.5 11;"
                + " TDIGEST.TRIMMED_MEAN k 0.1 0.9; TDIGEST.BYREVRANK k 1 2;"
                + " TDIGEST.ADD k "
                + ITEMS
                + " "
                + ITEMS
                + "; TDIGEST.MERGE k 1 k"));
  }

  @ParameterizedTest
  @MethodSource("samples")
  void replicaFromSnapshotHasSameFootprintAndBehavior(Sample sample) {
    shard.run(sample.create() + "; COPY k {k}copy");

    SketchShard replica = shard.restored();

    for (String line : (sample.use() + "; MEMORY USAGE k").split("; ", -1)) {
      assertThat(Notation.inline(replica.run(line))).isEqualTo(Notation.inline(shard.run(line)));
      assertThat(replica.shard.machine.bytes()).isEqualTo(shard.shard.machine.bytes());
    }
    assertThat(replica.shard.snapshot()).isEqualTo(shard.shard.snapshot());
  }

  @ParameterizedTest
  @MethodSource("samples")
  void restoredValueHasSameFootprintAndPayload(Sample sample) {
    shard.run(sample.create());
    SketchShard other = new SketchShard();

    other.run("RESTORE k 0", shard.dump("k"));

    assertThat(other.dump("k")).isEqualTo(shard.dump("k"));
    assertThat(other.shard.machine.bytes()).isEqualTo(shard.shard.machine.bytes());
  }

  @ParameterizedTest
  @CsvSource({
    "BF, 0.01 400000 EXPANSION 1, BF.MADD k",
    "CF, 1024 EXPANSION 2048, CF.INSERT k ITEMS"
  })
  void filterCanBeCopiedInChunks(String prefix, String options, String add) {
    shard.run(prefix + ".RESERVE k " + options + "; " + add + " " + tokens(2000, i -> "" + i));
    SketchShard other = new SketchShard();

    List<? extends Reply> chunk = shard.elements(prefix + ".SCANDUMP k 0");
    while (!chunk.getFirst().equals(Reply.ZERO)) {
      long cursor = ((Reply.Int) chunk.getFirst()).value();
      byte[] data = ((Reply.Bulk) chunk.getLast()).bytes();
      assertThat(other.run(prefix + ".LOADCHUNK k " + cursor, data)).isEqualTo(Reply.OK);
      chunk = shard.elements(prefix + ".SCANDUMP k " + cursor);
    }

    assertThat(other.dump("k")).isEqualTo(shard.dump("k"));
  }

  @Test
  void singleObservationThatRedisSavedWithoutItsMeanIsRecovered() {
    shard.run("TDIGEST.CREATE k COMPRESSION 1; TDIGEST.ADD k 7");
    byte[] value = new byte[64];
    ByteBuffer redis = SketchType.fields(value);
    redis.put(shard.dump("k"), 0, 10); // the type and the module ID
    redis.put((byte) 4).putDouble(1).put((byte) 4).putDouble(7).put((byte) 4).putDouble(7);
    redis.put(new byte[] {2, 16, 2, 0, 2, 1, 2, 0}); // slots, merged, unmerged, compressions
    redis.put((byte) 4).putDouble(0).put((byte) 4).putDouble(1).put((byte) 0);

    assertThat(shard.run("RESTORE copy 0", LegacyPayloads.payload(value))).isEqualTo(Reply.OK);

    assertThat(shard.doubles("TDIGEST.BYRANK copy 0 1"))
        .containsExactly(7, Double.POSITIVE_INFINITY);
  }

  @ParameterizedTest
  @MethodSource("samples")
  void corruptPayloadIsRejectedOrSafe(Sample sample) {
    shard.run(sample.create());
    byte[] payload = shard.dump("k");
    byte[] value = Arrays.copyOf(payload, payload.length - FOOTER_BYTES);

    fuzz(sample, "RESTORE k 0", () -> LegacyPayloads.payload(corrupted(value)));
  }

  @ParameterizedTest
  @MethodSource("filters")
  void corruptHeaderIsRejectedOrSafe(Sample sample) {
    shard.run(sample.create());
    byte[] header =
        ((Reply.Bulk) shard.elements(sample.prefix() + ".SCANDUMP k 0").getLast()).bytes();

    fuzz(sample, sample.prefix() + ".LOADCHUNK k 1", () -> corrupted(header));
  }

  /** No command may throw for an accepted value, and its snapshot must be readable. */
  private void fuzz(Sample sample, String command, Supplier<byte[]> input) {
    int accepted = 0;
    int runs = 150 + TestScale.of(1500);
    for (int run = 0; run < runs; run++) {
      shard.run("DEL k");
      if (shard.run(command, input.get()) instanceof Reply.Error) {
        assertThat(shard.run("EXISTS k")).isEqualTo(Reply.ZERO);
        continue;
      }
      accepted++;
      for (String line : sample.use().split("; ", -1)) {
        shard.shard.run(new EntryBudget(1 << 20, 1 << 20, 1 << 20, 0), BudgetedShard.argv(line));
      }
      byte[] used = shard.dump("k");
      assertThat(shard.restored().dump("k")).isEqualTo(used);
      if (used.length < 1 << 20) {
        assertThat(shard.run("RESTORE {k}again" + run + " 0", used)).isEqualTo(Reply.OK);
        shard.run("DEL {k}again" + run);
      }
    }
    assertThat(accepted).isBetween(1, runs - 1);
  }

  private byte[] corrupted(byte[] intact) {
    int length = random.nextInt(10) == 0 ? 1 + random.nextInt(intact.length + 8) : intact.length;
    byte[] bytes = Arrays.copyOf(intact, length);
    for (int changes = 1 + random.nextInt(2); changes > 0; changes--) {
      int at = random.nextInt(length);
      byte extreme = EXTREME_BYTES[random.nextInt(EXTREME_BYTES.length)];
      switch (random.nextInt(3)) {
        case 0 -> bytes[at] = (byte) (bytes[at] ^ (1 << random.nextInt(Byte.SIZE)));
        case 1 -> bytes[at] = extreme;
        default -> Arrays.fill(bytes, at, Math.min(length, at + Long.BYTES), extreme);
      }
    }
    return bytes;
  }
}
