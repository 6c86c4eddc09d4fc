package io.flotilla.statemachine.datatypes;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/**
 * An intset's size must not depend on its history: a copy that is smaller than its source stops a
 * slot migration, and replicas must agree on sizes.
 */
final class IntSetBytesTest {
  @Test
  void removedWideIntegerNoLongerAffectsSize() {
    IntSet set = new IntSet();
    set.add(1);
    set.add(Long.MIN_VALUE);
    assertThat(set.bytes()).isEqualTo(2 * Long.BYTES);
    set.remove(Long.MIN_VALUE);
    assertThat(set.bytes()).isEqualTo(Short.BYTES);
  }
}
