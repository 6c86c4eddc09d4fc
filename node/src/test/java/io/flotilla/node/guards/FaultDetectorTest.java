package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs the detectors of three nodes against each other; a report takes one tick to arrive. */
final class FaultDetectorTest {
  private static final GroupId GROUP = new GroupId(new UUID(0, 1));
  private static final int SECOND = 5;

  private static final class SimulatedNode {
    final NodeId id;
    final FaultDetector detector;
    final FsyncLatencies latencies = new FsyncLatencies();
    final Map<NodeId, FaultReport.Port> unreachable = new HashMap<>();
    FaultDetector.Verdict verdict = FaultDetector.Verdict.HEALTHY;
    DiskProbe.Latency latency = new DiskProbe.Latency(0, 0);
    SchedulingDelay.Level delay = SchedulingDelay.Level.NONE;
    int fsyncMillis = 1;
    long flushIndex;
    boolean hung;
    boolean wasUnfit;

    SimulatedNode(String digit) {
      id = new NodeId(digit.repeat(40));
      detector = new FaultDetector(id, Duration.ofSeconds(1));
    }
  }

  private final SimulatedNode a = new SimulatedNode("a");
  private final SimulatedNode b = new SimulatedNode("b");
  private final SimulatedNode c = new SimulatedNode("c");
  private final List<SimulatedNode> running = new ArrayList<>(List.of(a, b, c));
  private long tick;

  @BeforeEach
  void warmUp() {
    run(20 * SECOND);
  }

  @Test
  void hungNodeYieldsWithinThreeSecondsAndRecoversLater() {
    a.hung = true;
    run(3 * SECOND - 1);
    assertYields(LeaderFitness.STALLED_DISK);

    a.hung = false;
    run(FaultDetector.DISK_RECOVERY_TICKS);
    assertThat(a.verdict.fitness()).isEqualTo(LeaderFitness.STALLED_DISK);
    assertThat(a.verdict.successors()).isEmpty();
    run(1);
    assertThat(a.verdict.fitness()).isEqualTo(LeaderFitness.FIT);
    assertThat(a.verdict.description()).isEmpty();
  }

  @Test
  void sharedStallIsReportedButMovesNoLeader() {
    a.hung = true;
    run(SECOND + 1); // Idle nodes notice with their next probe.
    b.hung = true;
    c.hung = true;
    run(60 * SECOND);
    assertThat(running)
        .allMatch(node -> node.verdict.description().startsWith("has a stalled disk"));

    b.hung = false;
    c.hung = false;
    run(2);
    a.hung = false;
    assertNoNodeBecomesUnfit();
  }

  @Test
  void nodeThatTheQuorumNeedsKeepsLeading() {
    running.remove(c);
    a.fsyncMillis = 300;
    assertNoNodeBecomesUnfit();
    a.hung = true;
    assertNoNodeBecomesUnfit();
  }

  @Test
  void muchSlowerDiskYields() {
    a.fsyncMillis = 80;
    run(12 * SECOND);
    assertYields(LeaderFitness.SLOW_DISK);
    assertThat(a.verdict.description()).startsWith("has a slow disk: an fsync takes 80 ms");
  }

  @Test
  void sharedSlowdownMovesNoLeader() {
    for (SimulatedNode node : running) {
      node.fsyncMillis = 300;
      run(SECOND);
    }
    assertNoNodeBecomesUnfit();
    for (SimulatedNode node : running) {
      node.fsyncMillis = 1;
      run(SECOND);
    }
    assertNoNodeBecomesUnfit();
  }

  /** Each election rolls the segment again, so yielding would cause one after another. */
  @Test
  void segmentRollOnEquallySlowDisksIsNoStall() {
    running.forEach(node -> node.fsyncMillis = 500);
    run(20 * SECOND);
    a.hung = true;
    run(4 * SECOND);
    assertThat(a.wasUnfit).isFalse();

    run(2 * SECOND);
    assertYields(LeaderFitness.STALLED_DISK);
  }

  @Test
  void burstsShortStallsAndSmallDifferencesAreNoFaults() {
    for (int i = 0; i < 10; i++) {
      a.fsyncMillis = 900;
      a.hung = true;
      run(2 * SECOND - 1);
      a.hung = false;
      run(3 * SECOND);
      a.fsyncMillis = 40;
      run(5 * SECOND);
    }
    assertNoNodeBecomesUnfit();
  }

  @Test
  void processPauseDuringAnFsyncIsNoFault() {
    assertThat(a.latencies.add(60_000, Duration.ofMinutes(2).toNanos()).lowMillis()).isEqualTo(1);
  }

  @ParameterizedTest
  @EnumSource(names = {"RAFT", "PEER", "ADMIN"})
  void blockedPortYieldsInEitherDirection(FaultReport.Port port) {
    a.unreachable.putAll(Map.of(b.id, port, c.id, port));
    run(3 * SECOND);
    assertYields(LeaderFitness.CUT_OFF);
    assertThat(a.verdict.description()).contains("it cannot reach the " + port.displayName());

    a.unreachable.clear();
    run(1);
    assertThat(a.verdict.fitness()).isEqualTo(LeaderFitness.RECOVERING);

    b.unreachable.put(a.id, port);
    c.unreachable.put(a.id, port);
    run(3 * SECOND);
    assertYields(LeaderFitness.CUT_OFF);
    assertThat(a.verdict.description()).contains("cannot reach its " + port.displayName());
  }

  @ParameterizedTest
  @EnumSource(names = {"CLIENT", "PLAIN"})
  void clientPortCountsOnlyAgainstItsNodeAndIfMostVotersAgree(FaultReport.Port port) {
    b.unreachable.putAll(Map.of(a.id, port, c.id, port));
    assertNoNodeBecomesUnfit();

    c.unreachable.put(a.id, port);
    run(3 * SECOND);
    assertThat(a.verdict.successors()).containsEntry(GROUP, List.of(b.id));
    assertThat(List.of(b, c)).noneMatch(node -> node.wasUnfit);
    assertThat(a.verdict.description())
        .isEqualTo("is cut off: other nodes cannot reach its " + port.displayName() + " port");
  }

  @ParameterizedTest
  @EnumSource(names = {"RAFT", "PEER"})
  void bothEndsOfABrokenLinkYieldToTheThirdNode(FaultReport.Port port) {
    running.forEach(node -> node.fsyncMillis = 300); // A shared fault must not hide it.
    b.unreachable.put(a.id, port);
    run(20 * SECOND);
    for (SimulatedNode end : List.of(a, b)) {
      assertThat(end.verdict.fitness()).isEqualTo(LeaderFitness.BROKEN_LINK);
      assertThat(end.verdict.successors()).containsEntry(GROUP, List.of(c.id));
      assertThat(end.verdict.description()).contains(port.displayName() + " port");
    }
    assertThat(c.wasUnfit).isFalse();

    b.unreachable.clear();
    run(2);
    assertThat(running).noneMatch(node -> node.verdict.fitness().isFault());
  }

  @Test
  void restartThatPeersNoticeAtDifferentTimesIsNoBrokenLink() {
    running.remove(c);
    a.unreachable.put(c.id, FaultReport.Port.RAFT);
    run(4 * SECOND);
    b.unreachable.put(c.id, FaultReport.Port.RAFT);
    assertNoNodeBecomesUnfit();
    running.add(c);
    a.unreachable.clear();
    run(4 * SECOND);
    b.unreachable.clear();
    assertNoNodeBecomesUnfit();
  }

  @Test
  void hungNodeYieldsIfItsFollowersHaveARaftLink() {
    b.unreachable.put(c.id, FaultReport.Port.RAFT);
    a.hung = true;
    run(10 * SECOND);
    assertThat(a.wasUnfit).isFalse();

    b.unreachable.put(c.id, FaultReport.Port.PEER);
    run(SECOND);
    assertThat(a.verdict.successors().get(GROUP)).containsExactlyInAnyOrder(b.id, c.id);
  }

  @Test
  void nodeWithoutPeerLinksYieldsDespiteAFailedAdminProbeBetweenTheOthers() {
    b.unreachable.put(c.id, FaultReport.Port.ADMIN);
    a.unreachable.putAll(Map.of(b.id, FaultReport.Port.PEER, c.id, FaultReport.Port.PEER));
    run(3 * SECOND);
    assertYields(LeaderFitness.CUT_OFF);
  }

  @Test
  void lossOfAllLinksMovesNoLeader() {
    a.unreachable.put(b.id, FaultReport.Port.PEER);
    run(SECOND);
    a.unreachable.put(c.id, FaultReport.Port.PEER);
    run(SECOND);
    b.unreachable.put(c.id, FaultReport.Port.PEER);
    assertNoNodeBecomesUnfit();
  }

  /** Otherwise the balancer would return leaderships to it, and its alert would be reset. */
  @Test
  void cutOffNodeStaysUnfitWhileAPeerWaitsForItsDisk() {
    blockAdminPortOfA();
    b.hung = true;
    run(SECOND);
    assertThat(a.verdict.fitness()).isEqualTo(LeaderFitness.CUT_OFF);
    assertThat(a.verdict.description()).contains("cannot reach its admin port");
    assertThat(a.verdict.successors()).isEmpty();

    b.hung = false;
    run(2);
    assertYields(LeaderFitness.CUT_OFF);
  }

  @Test
  void hungNodeYieldsDespiteAPeersBlockedAdminPort() {
    blockAdminPortOfA();
    b.hung = true;
    run(3 * SECOND);
    assertThat(b.verdict.fitness()).isEqualTo(LeaderFitness.STALLED_DISK);
    assertThat(b.verdict.successors().get(GROUP)).contains(c.id);
  }

  @Test
  void throttledNodeIsUnfitUnlessItsPeersAreDelayedToo() {
    running.forEach(node -> node.delay = new SchedulingDelay.Level(20, true));
    a.delay = new SchedulingDelay.Level(70, true);
    b.delay = SchedulingDelay.Level.NONE;
    assertNoNodeBecomesUnfit();

    c.delay = new SchedulingDelay.Level(10, false);
    run(2 * SECOND);
    assertThat(a.verdict.fitness()).isEqualTo(LeaderFitness.DELAYED);
    assertThat(a.verdict.description()).contains("could not run for 70%");
  }

  @Test
  void moderateDelayIsNoFault() {
    a.delay = new SchedulingDelay.Level(39, false);
    assertNoNodeBecomesUnfit();
  }

  @Test
  void startingNodeDoesNotBackOffForDelayOrLateLinks() {
    SimulatedNode restarted = new SimulatedNode("a");
    running.set(0, restarted);
    restarted.delay = new SchedulingDelay.Level(90, true);
    run(15 * SECOND);
    assertThat(restarted.wasUnfit).isFalse();

    restarted.unreachable.putAll(Map.of(b.id, FaultReport.Port.PEER, c.id, FaultReport.Port.PEER));
    run(3 * SECOND);
    assertThat(restarted.verdict.fitness()).isEqualTo(LeaderFitness.CUT_OFF);
    restarted.unreachable.clear();
    run(1);
    assertThat(restarted.verdict.fitness()).isEqualTo(LeaderFitness.FIT);
  }

  @Test
  void nodeBesideOlderOnesReportsOnlyTheStatesThatTheyKnow() {
    a.detector.setBacksOff(false);
    a.detector.recordBacklog();
    a.delay = new SchedulingDelay.Level(90, true);
    assertNoNodeBecomesUnfit();
  }

  @Test
  void pausesLinkFailuresAndBacklogsShareOneBackoff() {
    List<Integer> waits = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      pauseA();
      waits.add(secondsUntilFit());
      blockAdminPortOfA();
      running.forEach(node -> node.unreachable.clear());
      run(1); // for the reports
      waits.add(secondsUntilFit());
    }
    a.detector.recordBacklog();
    run(1);
    waits.add(secondsUntilFit());
    run(6 * 60 * SECOND);
    pauseA();
    waits.add(secondsUntilFit());
    assertThat(waits).containsExactly(3, 6, 12, 24, 48, 3);
  }

  /** The load follows the leadership, so no move helps. */
  @Test
  void nodeIsNotUnfitWhileThePeersThatItNeedsAreBackingOff() {
    pauseA();
    b.delay = new SchedulingDelay.Level(70, false);
    run(2 * SECOND);
    assertThat(a.verdict.description()).startsWith("has failed recently, and waits another 1 s");
    assertThat(b.wasUnfit).isFalse();
  }

  private void pauseA() {
    a.delay = new SchedulingDelay.Level(30, true);
    run(2 * SECOND);
    a.delay = SchedulingDelay.Level.NONE;
  }

  private int secondsUntilFit() {
    int seconds = 0;
    for (; a.verdict.fitness() != LeaderFitness.FIT; seconds++) {
      run(SECOND);
    }
    return seconds;
  }

  private void blockAdminPortOfA() {
    b.unreachable.put(a.id, FaultReport.Port.ADMIN);
    c.unreachable.put(a.id, FaultReport.Port.ADMIN);
    run(3 * SECOND);
    assertYields(LeaderFitness.CUT_OFF);
  }

  private void assertYields(LeaderFitness cause) {
    assertThat(a.verdict.fitness()).isEqualTo(cause);
    assertThat(a.verdict.successors().get(GROUP)).containsExactlyInAnyOrder(b.id, c.id);
    assertThat(List.of(b, c)).noneMatch(node -> node.wasUnfit);
  }

  private void assertNoNodeBecomesUnfit() {
    run(30 * SECOND);
    assertThat(running).noneMatch(node -> node.wasUnfit);
  }

  private void run(int ticks) {
    for (long end = tick + ticks; tick < end; tick++) {
      Map<NodeId, FaultReport> reports = new HashMap<>();
      running.forEach(node -> reports.put(node.id, node.verdict.report()));
      for (SimulatedNode node : running) {
        node.flushIndex += node.hung ? 0 : 1;
        if (!node.hung && tick % SECOND == 0) {
          node.latency =
              node.latencies.add(node.fsyncMillis, tick * FaultDetector.PERIOD.toNanos());
        }
        Map<NodeId, FaultReport> peers = new HashMap<>(reports);
        peers.remove(node.id);
        node.verdict =
            node.detector.tick(
                new FaultDetector.Observation(
                    Map.of(GROUP, node.flushIndex),
                    node.latency,
                    node.delay,
                    node.unreachable,
                    peers,
                    Map.of(GROUP, Set.of(a.id, b.id, c.id))));
        node.wasUnfit |= node.verdict.fitness() != LeaderFitness.FIT;
      }
    }
  }
}
