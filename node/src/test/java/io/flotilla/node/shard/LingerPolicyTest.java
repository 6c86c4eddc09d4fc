package io.flotilla.node.shard;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests when a batch is sent: a single client must never linger, and many clients that wait for
 * their replies must converge into one batch.
 */
final class LingerPolicyTest {
  private static final long LINGER = 500;

  private long now = 1_000_000;
  private final LingerPolicy policy = new LingerPolicy(LINGER, now);

  private static List<LingerPolicy.Participant> connections(int size) {
    List<LingerPolicy.Participant> connections = new ArrayList<>();
    for (int i = 0; i < size; i++) {
      connections.add(new LingerPolicy.Participant());
    }
    return connections;
  }

  private void roundTrip(List<LingerPolicy.Participant> participants) {
    participants.forEach(policy::join);
    policy.completed(policy.sent(), now);
  }

  @Test
  void singleConnectionNeverWaits() {
    List<LingerPolicy.Participant> one = connections(1);
    for (int i = 0; i < 10; i++) {
      policy.join(one.getFirst());
      assertThat(policy.waitNanos(now)).isLessThanOrEqualTo(0);
      roundTrip(one);
      now += 10;
    }
  }

  @Test
  void batchIsSentOnceAllBusyConnectionsJoin() {
    List<LingerPolicy.Participant> fifty = connections(50);
    roundTrip(fifty);
    now += 100;
    fifty.subList(0, 49).forEach(policy::join);
    assertThat(policy.waitNanos(now)).isEqualTo(LINGER - 100);
    policy.join(fifty.get(49));
    assertThat(policy.waitNanos(now)).isLessThanOrEqualTo(0);
  }

  @Test
  void pipeliningConnectionCountsOnce() {
    List<LingerPolicy.Participant> two = connections(2);
    roundTrip(two);
    for (int i = 0; i < 100; i++) {
      policy.join(two.getFirst());
    }
    assertThat(policy.waitNanos(now)).isPositive();
  }

  @Test
  void lingerIsNotRepeatedForAbsentConnections() {
    List<LingerPolicy.Participant> fifty = connections(50);
    roundTrip(fifty);
    List<LingerPolicy.Participant> stayed = fifty.subList(0, 30);
    stayed.forEach(policy::join);
    now += LINGER;
    assertThat(policy.waitNanos(now)).isLessThanOrEqualTo(0);
    roundTrip(stayed);
    stayed.forEach(policy::join);
    assertThat(policy.waitNanos(now)).isLessThanOrEqualTo(0);
  }

  @Test
  void sequentialCommandsOverConnectionPoolNeverWait() {
    for (LingerPolicy.Participant each : connections(10)) {
      policy.join(each);
      assertThat(policy.waitNanos(now)).isLessThanOrEqualTo(0);
      policy.completed(policy.sent(), now);
    }
  }

  @Test
  void singlePipeliningConnectionNeverWaits() {
    LingerPolicy.Participant one = new LingerPolicy.Participant();
    policy.join(one);
    int inFlight = policy.sent();
    for (int i = 0; i < 10; i++) {
      policy.join(one);
      policy.completed(inFlight, now);
      assertThat(policy.waitNanos(now)).isLessThanOrEqualTo(0);
      inFlight = policy.sent();
    }
  }

  @Test
  void noLingerAfterIdlePeriod() {
    List<LingerPolicy.Participant> fifty = connections(50);
    roundTrip(fifty);
    now += 10 * LINGER;
    policy.join(fifty.getFirst());
    assertThat(policy.waitNanos(now)).isLessThanOrEqualTo(0);
  }

  @Test
  void alternatingHalvesMergeIntoOneBatch() {
    List<LingerPolicy.Participant> all = connections(50);
    all.subList(0, 25).forEach(policy::join);
    int first = policy.sent();
    all.subList(25, 50).forEach(policy::join);
    policy.completed(first, now);
    assertThat(policy.waitNanos(now)).as("waits for the other half").isPositive();
    all.subList(0, 25).forEach(policy::join);
    assertThat(policy.waitNanos(now)).isLessThanOrEqualTo(0);
  }

  /**
   * Observed on two cores: writing fifty replies took longer than the linger, so every second batch
   * was sent with a single command, and all other clients waited for a round that did not include
   * them.
   */
  @Test
  void lingerExtendsWhileConnectionsKeepJoining() {
    List<LingerPolicy.Participant> fifty = connections(50);
    roundTrip(fifty);
    now += 2 * LINGER;
    policy.recordActivity(now); // the replies are written
    policy.join(fifty.getFirst());
    assertThat(policy.waitNanos(now)).isPositive();
    for (LingerPolicy.Participant each : fifty.subList(1, 49)) {
      now += LINGER / 25;
      policy.join(each);
      policy.recordActivity(now);
      assertThat(policy.waitNanos(now)).isPositive();
    }
    policy.join(fifty.getLast());
    assertThat(policy.waitNanos(now)).isLessThanOrEqualTo(0);
  }

  @Test
  void fewerMissingConnectionsShortenWait() {
    List<LingerPolicy.Participant> fifty = connections(50);
    roundTrip(fifty);
    now += LINGER;
    fifty.subList(0, 10).forEach(policy::join);
    policy.recordActivity(now);
    long manyMissing = policy.waitNanos(now);
    fifty.subList(10, 48).forEach(policy::join);
    assertThat(policy.waitNanos(now)).isPositive().isLessThan(manyMissing);
  }

  @Test
  void lingerIsBounded() {
    List<LingerPolicy.Participant> two = connections(2);
    roundTrip(two);
    policy.join(two.getFirst());
    long waited = 0;
    while (policy.waitNanos(now) > 0) {
      now += LINGER / 10;
      waited += LINGER / 10;
      policy.recordActivity(now);
      assertThat(waited).isLessThan(20 * LINGER);
    }
  }
}
