package io.flotilla.node.rdbimport;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.EncodingLimits;
import io.flotilla.statemachine.rdb.RawPayloads;
import io.flotilla.statemachine.reply.Reply;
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
}
