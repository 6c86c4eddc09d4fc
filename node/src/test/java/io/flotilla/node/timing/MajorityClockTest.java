package io.flotilla.node.timing;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.timing.MajorityClock.Reading;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A minority of the clocks must not move the cluster's time, and a majority must. */
final class MajorityClockTest {
  private static final long HOUR = 3_600_000;
  private static final long MILLI = 1_000_000;

  private long millis = 1_700_000_000_000L;
  private final List<Host> hosts = new ArrayList<>();

  private final class Host {
    final NodeId id = new NodeId("%040x".formatted(hosts.size() + 1));
    long aheadMillis;
    private long bootMillis;
    MajorityClock clock = newClock();

    private MajorityClock newClock() {
      return new MajorityClock(this::nanos, () -> millis + aheadMillis);
    }

    long nanos() {
      return (millis - bootMillis) * MILLI;
    }

    void restart() {
      bootMillis = millis;
      clock = newClock();
      clock.setPeers(hosts.stream().map(each -> each.id).filter(each -> !each.equals(id)).toList());
    }

    void ping(Host other, long outMillis, long backMillis) {
      long sentNanos = nanos();
      millis += outMillis;
      Reading reading = other.clock.read();
      millis += backMillis;
      clock.record(other.id, sentNanos, reading);
    }

    void ping(Host other) {
      ping(other, 0, 0);
    }

    boolean knowsTime() {
      return clock.isKnown(() -> false);
    }

    long errorMillis() {
      return clock.nowMillis() - millis;
    }
  }

  private Host[] start(long... aheadMillis) {
    for (long ahead : aheadMillis) {
      Host host = new Host();
      host.aheadMillis = ahead;
      hosts.add(host);
    }
    hosts.forEach(Host::restart);
    return hosts.toArray(Host[]::new);
  }

  private void pingAll() {
    hosts.forEach(from -> hosts.stream().filter(to -> !to.equals(from)).forEach(from::ping));
  }

  @ParameterizedTest
  @ValueSource(longs = {HOUR, -HOUR})
  void ownStepIsOutvotedAtOnceEvenIfTheOthersAreDown(long step) {
    Host[] n = start(0, 0, 0);
    pingAll();
    millis += HOUR;
    n[0].aheadMillis = step;
    assertThat(n[0].errorMillis()).isZero();
    assertThat(n[0].clock.ownAheadMillis()).isEqualTo(step);
    assertThat(n[0].clock.skewOf(millis + step)).isEqualTo(step);
    assertThat(n[0].clock.skewOf(millis + MajorityClock.SKEW_ALARM_MILLIS)).isZero();
  }

  @ParameterizedTest
  @ValueSource(longs = {HOUR, -HOUR})
  void restartedNodeTakesTheConfirmedTimeOfItsOnlyPeer(long error) {
    Host[] n = start(0, 0, 0);
    pingAll();
    millis += HOUR;
    n[2].aheadMillis = error;
    n[2].restart();
    assertThat(n[2].knowsTime()).isFalse();
    n[2].ping(n[1]);
    n[1].ping(n[2]);
    assertThat(n[2].knowsTime()).isTrue();
    assertThat(hosts).allMatch(each -> each.errorMillis() == 0);
  }

  @ParameterizedTest
  @ValueSource(longs = {HOUR, -HOUR})
  void tieAtAColdStartLastsUntilAThirdNodeOrACorrection(long error) {
    Host[] n = start(0, 0, error);
    n[1].ping(n[2]);
    n[2].ping(n[1]);
    millis += HOUR;
    assertThat(n[1].knowsTime()).isFalse();
    assertThat(n[2].clock.isKnown(() -> true)).isFalse();
    assertThat(n[1].clock.ownAheadMillis()).as("the right clock is not blamed").isZero();

    n[1].ping(n[0]);
    n[2].aheadMillis = 0;
    for (Host each : List.of(n[1], n[2])) {
      assertThat(each.knowsTime()).isTrue();
      assertThat(each.errorMillis()).isZero();
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {HOUR, -HOUR})
  void minorityWithOneFaultWaitsAtAColdStart(long error) {
    Host[] n = start(error, error, 0, 0, 0);
    n[0].ping(n[1]);
    n[1].ping(n[0]);
    assertThat(n[0].knowsTime()).isFalse();
    pingAll();
    assertThat(hosts).allMatch(each -> each.knowsTime() && each.errorMillis() == 0);
  }

  @Test
  void halfOfTheNodesKnowTheTimeIfTheyAgree() {
    Host[] n = start(0, 0, 0, 0);
    n[0].ping(n[1]);
    assertThat(n[0].knowsTime()).isTrue();
  }

  @Test
  void majorityCorrectsTheTime() {
    Host[] n = start(HOUR, HOUR, HOUR);
    pingAll();
    n[0].aheadMillis = 0;
    pingAll();
    assertThat(hosts).allMatch(each -> each.errorMillis() == HOUR);
    n[1].aheadMillis = 0;
    pingAll();
    assertThat(hosts).allMatch(each -> each.errorMillis() == 0);
  }

  @Test
  void silentNodeDoesNotAddItsOldErrorToAnother() {
    Host[] n = start(0, 0, HOUR);
    pingAll();
    millis += MajorityClock.MAX_READING_AGE_MILLIS + 1;
    n[1].aheadMillis = HOUR;
    n[0].ping(n[1]);
    assertThat(n[0].errorMillis()).isZero();
  }

  @Test
  void slowResponsesProveNothingWrong() {
    Host[] n = start(0, 0, 0);
    pingAll();
    n[0].ping(n[1], 0, 60_000);
    n[0].ping(n[2], 0, 1_000);
    assertThat(n[0].errorMillis()).isZero();
  }

  @ParameterizedTest
  @ValueSource(longs = {HOUR, -HOUR})
  void slowFirstResponseLeavesNoErrorWhileTheThirdNodeIsDown(long error) {
    Host[] n = start(0, 0, 0);
    pingAll();
    n[2].aheadMillis = error;
    n[2].restart();
    n[2].ping(n[1], 1_000, 1_000);
    n[2].ping(n[1]);
    assertThat(n[2].errorMillis()).isZero();

    n[1].aheadMillis = error;
    pingAll();
    n[2].ping(n[0]);
    assertThat(n[2].errorMillis()).as("a majority still moves it").isEqualTo(error);
  }

  @Test
  void singleNodeFollowsItsClockAndKeepsItsTimeWhenAnotherJoins() {
    Host only = start(0)[0];
    only.aheadMillis = HOUR;
    assertThat(only.knowsTime()).isTrue();
    assertThat(only.errorMillis()).isEqualTo(HOUR);

    Host joining = new Host();
    hosts.add(joining);
    joining.restart();
    only.clock.setPeers(List.of(joining.id));
    pingAll();
    assertThat(hosts).allMatch(each -> each.knowsTime() && each.errorMillis() == HOUR);
  }

  @Test
  void onlyVoterWaitsForAnotherClockButNotForever() {
    Host first = start(0, 0, 0)[0];
    assertThat(first.clock.isKnown(() -> true)).isFalse();
    millis += MajorityClock.ALONE_WAIT_MILLIS;
    assertThat(first.clock.isKnown(() -> true)).isTrue();
    assertThat(first.knowsTime()).isFalse();
  }

  @Test
  void nodeAmongOlderVersionsUsesItsOwnClock() {
    Host[] n = start(0, 0, 0);
    n[0].clock.record(n[1].id, n[0].nanos(), Reading.EMPTY);
    assertThat(n[0].knowsTime()).isTrue();
    assertThat(n[0].errorMillis()).isZero();
  }

  @Property(tries = 300)
  void minorityNeverMovesTheTime(@ForAll @IntRange(min = 3, max = 7) int size, @ForAll long seed) {
    Random random = new Random(seed);
    hosts.clear(); // All tries share this instance.
    start(new long[size]);
    List<Host> faulty = hosts.subList(0, (size - 1) / 2);
    long maxDelay = random.nextInt(200);
    for (int step = 0; step < 300; step++) {
      Host host = hosts.get(random.nextInt(size));
      int offset = random.nextInt(size - 1);
      int pings = 1;
      if (faulty.contains(host) && random.nextInt(3) == 0) {
        host.aheadMillis = random.nextInt(-2, 3) * HOUR;
      }
      if (step < size || random.nextInt(4) == 0) {
        host.restart();
      }
      if (host.clock.read().confirmedMillis() == Reading.NONE) {
        pings = 1 + random.nextInt(size / 2);
      }
      for (int i = 0; i < pings; i++) {
        Host other = hosts.get((hosts.indexOf(host) + 1 + (offset + i) % (size - 1)) % size);
        host.ping(other, random.nextLong(maxDelay + 1), random.nextLong(maxDelay + 1));
      }
      millis += random.nextInt(1000);
      for (Host each : hosts) {
        if (each.knowsTime()) {
          assertThat(Math.abs(each.errorMillis())).isLessThan(MajorityClock.SKEW_ALARM_MILLIS);
        }
      }
    }
    pingAll();
    pingAll();
    assertThat(hosts).allMatch(each -> each.knowsTime() && each.errorMillis() == 0);
  }
}
