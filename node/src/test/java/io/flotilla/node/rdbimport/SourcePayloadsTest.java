package io.flotilla.node.rdbimport;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.rdb.RawPayloads;
import io.flotilla.statemachine.reply.Reply;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The limit on the size of another server's value. */
final class SourcePayloadsTest {
  private static final ValueLimits ONE_MEBIBYTE = new ValueLimits(1 << 20, 1 << 20);

  private static SourcePayloads.Decoded decodeSketch(int tableBytes) {
    BudgetedShard shard = BudgetedShard.atLevel(FeatureLevel.NEWEST);
    shard.run("CMS.INITBYDIM k " + tableBytes / Integer.BYTES + " 1");
    byte[] payload = ((Reply.Bulk) shard.run("DUMP k")).bytes();
    return SourcePayloads.decode(
        payload, ONE_MEBIBYTE, EncodingLimits.DEFAULT, FeatureLevel.NEWEST);
  }

  @Test
  void tableOfSketchCountsOnce() {
    assertThat(((SourcePayloads.Storable) decodeSketch(1_000_000)).value().footprint())
        .isGreaterThan(1_000_000);
    assertThat(decodeSketch(1_100_000))
        .isEqualTo(new SourcePayloads.Rejected("a value larger than 1 MiB", false));
  }

  @Test
  void newerPayloadMustBeEncodedAgainBelowLevel5() {
    byte[] unpadded = RawPayloads.of("\22\1\2" + RawPayloads.listpack("x".repeat(16_378)), 14);
    for (byte[] payload : List.of(unpadded, RawPayloads.of("\0\1v", 15))) {
      for (int level = 2; level <= FeatureLevel.NEWEST; level++) {
        var decoded =
            (SourcePayloads.Storable)
                SourcePayloads.decode(payload, ONE_MEBIBYTE, EncodingLimits.DEFAULT, level);
        assertThat(decoded.restorable()).isEqualTo(level >= FeatureLevel.NEWER_PAYLOADS);
      }
    }
  }

  private static SourcePayloads.Decoded decode(byte[] payload) {
    return SourcePayloads.decode(
        payload, new ValueLimits(1 << 20, 64 << 20), EncodingLimits.DEFAULT, FeatureLevel.NEWEST);
  }

  @Test
  void listpackOfMillionsOfElementsIsNotUnpacked() {
    String listpack =
        RawPayloads.listpack(Collections.nCopies(2_100_000, "1").toArray(String[]::new));

    assertThat(decode(RawPayloads.of("\24" + listpack, 11)))
        .isEqualTo(
            new SourcePayloads.Rejected(
                "a compact encoding with more than 2097152 elements", false));
    assertThat(decode(RawPayloads.of("\22\1\2" + listpack, 11)))
        .as("a list")
        .isInstanceOf(SourcePayloads.Storable.class);
  }

  @Test
  void streamMayHaveMillionsOfElements() {
    BudgetedShard shard = BudgetedShard.atLevel(FeatureLevel.NEWEST);
    for (int i = 0; i < 110; i++) {
      shard.run("XADD k *" + " 1 1".repeat(10_000));
    }

    assertThat(decode(((Reply.Bulk) shard.run("DUMP k")).bytes()))
        .isInstanceOf(SourcePayloads.Storable.class);
  }

  @Test
  void onlyAnUnknownFormatIsUnreadable() {
    assertThat(decode(RawPayloads.of("\2\0", 11)))
        .isEqualTo(new SourcePayloads.Rejected("empty collection", false));
    for (String unknown : List.of("\77", "\22\1\3", "\0\304")) {
      assertThat(((SourcePayloads.Rejected) decode(RawPayloads.of(unknown, 11))).unreadable())
          .isTrue();
    }
  }
}
