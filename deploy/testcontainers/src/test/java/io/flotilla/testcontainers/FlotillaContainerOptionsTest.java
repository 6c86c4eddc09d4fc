package io.flotilla.testcontainers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests a container before it starts, which needs no Docker engine. */
final class FlotillaContainerOptionsTest {
  private final FlotillaContainer flotilla = new FlotillaContainer("flotilla:dev");

  @Test
  void settingOverridesDefault() {
    assertThat(flotilla.withSetting("disk.refuse-writes-percent", "80").getEnvMap())
        .containsEntry("FLOTILLA_SET_DISK_REFUSE_WRITES_PERCENT", "80");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", " ", "two\nlines", "line\n", " padded"})
  void passwordThatFileCannotHoldIsRejected(String password) {
    assertThatIllegalArgumentException().isThrownBy(() -> flotilla.withPassword(password));
  }

  @Test
  void zeroShardsAreRejected() {
    assertThatIllegalArgumentException().isThrownBy(() -> flotilla.withShards(0));
  }

  @Test
  void urlNeedsStartedContainer() {
    assertThatIllegalStateException()
        .isThrownBy(flotilla::getRedisUrl)
        .withMessageContaining("after the container is started");
  }
}
