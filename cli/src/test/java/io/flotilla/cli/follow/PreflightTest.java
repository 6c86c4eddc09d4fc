package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.follow.TargetDescription;
import org.junit.jupiter.api.Test;

final class PreflightTest {
  @Test
  void targetDecidesWhichTypesAreSupported() {
    TargetDescription target =
        TargetDescription.newBuilder().addTypes("string").addTypes("ReJSON-RL").build();
    assertThat(Preflight.supportedTypes(target)).containsExactly("string", "ReJSON-RL");
  }

  @Test
  void targetThatReportsNoTypesSupportsTheOriginalOnes() {
    assertThat(Preflight.supportedTypes(TargetDescription.getDefaultInstance()))
        .containsExactlyInAnyOrder("string", "list", "set", "zset", "hash", "stream");
  }
}
