package io.flotilla.statemachine.datatypes;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/**
 * Why: a copy that weighs less than its source stops a move of slots, and replicas must weigh
 * alike.
 */
final class IntSetBytesTest {
  @Test
  void aWideIntegerThatIsGoneCountsNoMore() {
    IntSet set = new IntSet();
    set.add(1);
    set.add(Long.MIN_VALUE);
    assertThat(set.bytes()).isEqualTo(2 * Long.BYTES);
    set.remove(Long.MIN_VALUE);
    assertThat(set.bytes()).isEqualTo(Short.BYTES);
  }
}
