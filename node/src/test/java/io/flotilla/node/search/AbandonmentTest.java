package io.flotilla.node.search;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** A client that only ends its input still gets its results. */
final class AbandonmentTest {
  private long nowNanos;
  private boolean isDraining;
  private final Abandonment search = new Abandonment(() -> nowNanos, () -> isDraining).begin(false);

  @Test
  void stoppingNodeLetsTheSearchFinish() {
    nowNanos += Abandonment.MIN_WAIT.toNanos();
    isDraining = true;
    search.inputEnded();
    assertThat(search.getAsBoolean()).isFalse();
  }

  @Test
  void inputThatEndsWithTheCommandAbandonsNothing() {
    search.inputEnded();
    nowNanos += 100 * Abandonment.MIN_WAIT.toNanos();
    assertThat(search.getAsBoolean()).isFalse();
  }

  @Test
  void closedConnectionAbandonsTheLaterSearchesOfItsTransaction() {
    assertThat(search.beginInTransaction(1, /* isClosed= */ true).getAsBoolean()).isTrue();
  }

  @Test
  void inputThatEndsLaterAbandonsTheRestOfATransactionOfShortSearches() {
    search.beginInTransaction(5, false);
    nowNanos += Abandonment.MIN_WAIT.toNanos();
    search.beginInTransaction(5, false).inputEnded();
    assertThat(search.beginInTransaction(5, false).getAsBoolean()).isTrue();
    assertThat(search.beginInTransaction(8, false).getAsBoolean()).isFalse();
  }

  @Test
  void inputThatEndsLaterAbandonsOnlyTheRunningSearch() {
    nowNanos += Abandonment.MIN_WAIT.toNanos();
    search.inputEnded();
    assertThat(search.getAsBoolean()).isTrue();
    assertThat(search.begin(false).getAsBoolean()).isFalse();
  }
}
