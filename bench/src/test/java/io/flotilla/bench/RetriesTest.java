package io.flotilla.bench;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.bench.server.BenchException;
import org.junit.jupiter.api.Test;

/** Tests the repetition of failed rounds. */
final class RetriesTest {
  private int recoveries;
  private final Retries retries = new Retries(() -> recoveries++);

  private String succeedAfter(int needed) {
    if (recoveries < needed) {
      throw new BenchException("MOVED");
    }
    return "result";
  }

  @Test
  void roundIsRepeatedAfterTheClusterRecovers() {
    assertThat(retries.get(() -> succeedAfter(2))).isEqualTo("result");
    assertThat(retries.count()).isEqualTo(2);
  }

  @Test
  void persistentFailureEndsTheBenchmark() {
    assertThatThrownBy(() -> retries.get(() -> succeedAfter(5))).hasMessage("MOVED");
  }
}
