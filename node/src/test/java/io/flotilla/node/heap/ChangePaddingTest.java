package io.flotilla.node.heap;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.changes.Change;
import io.flotilla.proto.changes.TransactionPart;
import io.flotilla.statemachine.changes.RespCommands;
import org.junit.jupiter.api.Test;

final class ChangePaddingTest {
  private static final int MIB = 1 << 20;
  private static final int HEADER_BYTES = 16;

  private final ByteString twoValues =
      RespCommands.of("MSET", "a", new byte[MIB], "b", new byte[MIB]);

  private static long paddingOf(Change.Builder change) {
    return ChangePadding.of(
        change.build(), length -> HeapSize.ofArray(length, MIB) - length - HEADER_BYTES);
  }

  @Test
  void eachLongArgumentOccupiesWholeRegions() {
    assertThat(paddingOf(Change.newBuilder().setCommands(twoValues)))
        .isEqualTo(2L * (MIB - HEADER_BYTES));
  }

  @Test
  void allSequencesOfTransactionPartCount() {
    TransactionPart.Builder part =
        TransactionPart.newBuilder().addCommands(twoValues).addCommands(twoValues);

    assertThat(paddingOf(Change.newBuilder().setPart(part))).isEqualTo(4L * (MIB - HEADER_BYTES));
  }

  @Test
  void shortCommandHasNoPadding() {
    assertThat(paddingOf(Change.newBuilder().setCommands(RespCommands.of("SET", "a", "1"))))
        .isZero();
  }
}
