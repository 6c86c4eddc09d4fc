package io.flotilla.chaos.load;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

final class PendingRequestsTest {
  private static final long TIMEOUT = PendingRequests.TIMEOUT.toNanos();

  private final PendingRequests pending = new PendingRequests();

  @Test
  void onlyTimelySuccessesCountAsAnswered() {
    pending.add(3, 0);

    pending.reply(true, TIMEOUT);
    pending.reply(false, TIMEOUT);
    pending.reply(true, TIMEOUT + 1);

    assertThat(pending.answered()).isEqualTo(1);
    assertThat(pending.failedAttempts()).isEqualTo(2);
    assertThat(pending.size()).isEqualTo(2);
  }

  @Test
  void oldestRequestDecidesTheTimeout() {
    pending.add(1, 0);
    pending.add(1, 10);

    assertThat(pending.isOverdue(TIMEOUT)).isFalse();
    assertThat(pending.isOverdue(TIMEOUT + 1)).isTrue();
    pending.reply(true, 5);
    assertThat(pending.isOverdue(TIMEOUT + 1)).isFalse();
  }

  @Test
  void retryHasItsOwnTimeout() {
    pending.add(1, 0);

    pending.retryAll(2 * TIMEOUT);
    pending.reply(true, 3 * TIMEOUT);

    assertThat(pending.answered()).isEqualTo(1);
    assertThat(pending.isOverdue(9 * TIMEOUT)).isFalse();
  }

  @Test
  void eachRequestIsGivenUpAfterItsThirdAttempt() {
    pending.add(5, 0);
    pending.retryAll(1);
    pending.add(2, 1);

    pending.retryAll(2);
    assertThat(pending.size()).isEqualTo(7);
    pending.retryAll(3);
    assertThat(pending.size()).isEqualTo(2);
    pending.retryAll(4);
    assertThat(pending.size()).isZero();
    assertThat(pending.failedAttempts()).isEqualTo(21);
  }
}
