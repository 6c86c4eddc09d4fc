package io.flotilla.chaos.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

final class IncrLedgerTest {
  private final IncrLedger ledger = new IncrLedger();

  @Test
  void skippedValueIsDoubleAndRepeatedValueIsLoss() {
    LongStream.of(1, 2, 4, 5, 4, 5).forEach(ledger::incremented);

    assertThat(ledger.increments()).isEqualTo(6);
    assertThat(ledger.doubles()).isEqualTo(1);
    assertThat(ledger.losses()).isEqualTo(2);
  }

  @Test
  void failedIncrementMayHaveRunOnce() {
    for (long reply : new long[] {1, 3, 6}) {
      ledger.failed();
      ledger.incremented(reply);
    }

    assertThat(ledger.errors()).isEqualTo(3);
    assertThat(ledger.doubles()).isEqualTo(1);
    assertThat(ledger.losses()).isZero();
  }
}
