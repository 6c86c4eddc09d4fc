package io.flotilla.chaos.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

final class WriteOrderTest {
  private final WriteOrder order = new WriteOrder(2);

  @Test
  void readMayShowOnlyAPrefixOfTheWrites() {
    order.observed(List.of(0L, 0L), 1);
    order.observed(List.of(5L, 0L), 2);
    order.observed(List.of(0L, 7L), 3);
    order.observed(List.of(5L, 7L), 4);
    order.add(0, 5);
    order.add(1, 7);

    assertThat(order.violations()).containsExactly(List.of(0L, 7L));
  }

  @Test
  void readsAfterAnIndeterminateWriteAreNotJudged() {
    order.observed(List.of(1L, 0L), 9);
    order.observed(List.of(2L, 0L), 11);
    order.unknownFrom(10);

    assertThat(order.violations()).containsExactly(List.of(1L, 0L));
  }
}
