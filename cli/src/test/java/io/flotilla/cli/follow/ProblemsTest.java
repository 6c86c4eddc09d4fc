package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.follow.KeyName;
import org.junit.jupiter.api.Test;

/** The problems that block a cut-over despite --skip-invalid. */
final class ProblemsTest {
  @Test
  void unreadableKeyBlocksEvenIfItWasNeverCopied() {
    Problems problems = new Problems(warning -> {});
    KeyName key = KeyName.getDefaultInstance();
    problems.update(key, Problems.of("empty collection"));
    problems.requireNoneUnreadable();

    problems.update(key, Problems.of("type 63").toBuilder().setUnreadable(true).build());
    assertThatThrownBy(problems::requireNoneUnreadable).hasMessageContaining("type 63");
  }
}
