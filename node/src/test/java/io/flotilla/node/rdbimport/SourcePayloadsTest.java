package io.flotilla.node.rdbimport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.statemachine.apply.BudgetedShard;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.reply.Reply;
import org.junit.jupiter.api.Test;

/** The limit on the size of another server's value. */
final class SourcePayloadsTest {
  private static final ValueLimits ONE_MEBIBYTE = new ValueLimits(1 << 20, 1 << 20);

  private static Value decodeSketch(int tableBytes) {
    BudgetedShard shard = BudgetedShard.atLevel(FeatureLevel.NEWEST);
    shard.run("CMS.INITBYDIM k " + tableBytes / Integer.BYTES + " 1");
    byte[] payload = ((Reply.Bulk) shard.run("DUMP k")).bytes();
    return SourcePayloads.decode(payload, ONE_MEBIBYTE, FeatureLevel.NEWEST);
  }

  @Test
  void tableOfSketchCountsOnce() {
    assertThat(decodeSketch(1_000_000).footprint()).isGreaterThan(1_000_000);
    assertThatThrownBy(() -> decodeSketch(1_100_000)).hasMessage("a value larger than 1 MiB");
  }
}
