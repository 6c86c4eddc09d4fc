package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A state of 1000 MiB has a snapshot of 300 MiB, as with small keys. */
final class SnapshotSavingsTest {
  private static final long MIB = 1 << 20;
  private static final long STATE = 1000 * MIB;
  private static final long SNAPSHOT = 300 * MIB;

  private final SnapshotSavings savings = new SnapshotSavings();

  @BeforeEach
  void restore() {
    savings.restored(STATE);
  }

  @Test
  void deletingATenthIsWorthASnapshot() {
    assertThat(savings.isWorthwhile(SNAPSHOT, STATE - 10 * MIB)).isFalse();
    assertThat(savings.isWorthwhile(SNAPSHOT, STATE - 100 * MIB)).isTrue();
    assertThat(savings.neededBytes(SNAPSHOT, STATE - 100 * MIB)).isEqualTo((270 + 16) * MIB);
  }

  @Test
  void logOfOverwritesIsWorthASnapshotButLogOfNewKeysIsNot() {
    savings.applied(50 * MIB);

    assertThat(savings.isWorthwhile(SNAPSHOT, STATE)).isTrue();
    assertThat(savings.isWorthwhile(SNAPSHOT, STATE + 50 * MIB)).isFalse();
  }

  @Test
  void onlyADurableSnapshotReplacesTheLog() {
    savings.applied(50 * MIB);
    savings.captured(STATE);
    assertThat(savings.isWorthwhile(SNAPSHOT, STATE)).isTrue();

    savings.written();
    assertThat(savings.isWorthwhile(SNAPSHOT, STATE)).isFalse();
  }

  @Test
  void onlyAFailedAttemptDelaysTheNext() {
    long delay = SnapshotSavings.RETRY_DELAY.toNanos();
    assertThat(savings.tryAttempt(0)).isTrue();
    assertThat(savings.tryAttempt(delay - 1)).isFalse();
    assertThat(savings.tryAttempt(delay)).isTrue();

    savings.written();
    assertThat(savings.tryAttempt(delay)).isTrue();
  }
}
