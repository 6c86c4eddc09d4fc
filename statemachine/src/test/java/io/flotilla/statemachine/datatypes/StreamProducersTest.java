package io.flotilla.statemachine.datatypes;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class StreamProducersTest {
  private final byte[] first = {1};
  private final byte[] second = {2};

  /** The first producer has messages at 1 and 2 ms, the second at 3 and 4 ms; they last 1 s. */
  private StreamProducers producers() {
    StreamProducers producers = new StreamProducers(1, 10);
    for (byte ms = 1; ms <= 4; ms++) {
      producers.add(ms <= 2 ? first : second, new byte[] {ms}, new StreamId(ms, 0));
    }
    return producers;
  }

  @Test
  void copyingAndCountingDoNotLookUpNames() {
    StreamProducers producers = producers();
    second[0] = first[0]; // a lookup by name would now confuse the two

    assertThat(producers.live(1004)).isEqualTo(new StreamProducers.Counts(0, 0));
    assertThat(producers.copy().stored()).isEqualTo(new StreamProducers.Counts(2, 4));
    assertThat(producers.copy().live(1002)).isEqualTo(new StreamProducers.Counts(1, 2));
  }

  @Test
  void copyIsIndependent() {
    StreamProducers original = producers();
    StreamProducers copy = original.copy();
    assertThat(copy.footprint()).isEqualTo(original.footprint());

    assertThat(copy.removeExpired(1004, 10)).isEqualTo(4);

    assertThat(copy.footprint()).isEqualTo(StreamProducers.OVERHEAD_BYTES);
    assertThat(original.find(first, new byte[] {1}, 0)).isEqualTo(new StreamId(1, 0));
    assertThat(original.live(1003)).isEqualTo(new StreamProducers.Counts(1, 1));
  }
}
