package io.flotilla.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.lifecycle.AfterProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class TestScaleTest {
  private int tries;

  @ParameterizedTest
  @CsvSource({"300, 0.1, 30", "2, .1, 1", "15, 1, 15", "15, 10, 150"})
  void sizeIsRoundedUp(int fullSize, String scale, int expected) {
    assertThat(TestScale.of(fullSize, scale)).isEqualTo(expected);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "0", "0.0", "-1", "full"})
  void scaleThatWouldRunNothingIsRejected(String scale) {
    assertThatIllegalArgumentException().isThrownBy(() -> TestScale.of(10, scale));
  }

  @Property(tries = 70)
  void propertiesAreScaled(@ForAll long unused) {
    tries++;
  }

  @AfterProperty
  void countTries() {
    assertThat(tries).isEqualTo(TestScale.of(70));
  }
}
