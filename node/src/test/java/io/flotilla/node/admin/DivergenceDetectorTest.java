package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.Voters;
import io.flotilla.node.consistency.ConsistencyCheckStats;
import io.flotilla.node.consistency.DivergenceDetector;
import io.flotilla.node.metadata.ClusterViews;
import io.flotilla.node.metadata.FakeLog;
import io.flotilla.node.metadata.MetadataClient;
import io.flotilla.node.rpc.ClusterContext;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests how a leader evaluates its replicas' digests and when a suspected replica stops: never on
 * another node's claim, a missing response, or a response about a different check.
 */
@Tag("slow")
final class DivergenceDetectorTest {
  private static final GroupId GROUP = new GroupId(new UUID(2, 0));
  private static final String N1 = ModelCluster.id(1);
  private static final String N2 = ModelCluster.id(2);
  private static final String N3 = ModelCluster.id(3);

  private final ScheduledThreadPoolExecutor scheduler = new ScheduledThreadPoolExecutor(1);
  private ModelCluster cluster;

  @BeforeEach
  void setUp() throws IOException {
    cluster = new ModelCluster();
  }

  @AfterEach
  void tearDown() {
    cluster.close();
    scheduler.shutdownNow();
  }

  /** A node's detector and the stops it has triggered. */
  private final class DetectorFixture implements DivergenceDetector.Host {
    final DivergenceDetector detector;
    final List<String> stops = new CopyOnWriteArrayList<>();
    final AtomicBoolean blockerChecked = new AtomicBoolean();
    volatile @Nullable String stopBlocker;

    DetectorFixture(String node, Duration period) {
      ModelCluster.Process process = cluster.process(node);
      detector =
          new DivergenceDetector(process, process, this, cluster.nodeClient, cluster.executor);
      FakeLog elsewhere = new FakeLog(new NodeId(node));
      MetadataClient client =
          new MetadataClient(
              elsewhere.group(new ClusterViews(), cluster.hints),
              cluster.hints,
              n -> null,
              cluster.nodeClient,
              scheduler);
      detector.joined(
          new ClusterContext(ModelCluster.METADATA, cluster::state, cluster.hints, client),
          period,
          scheduler);
    }

    @Override
    public SortedMap<Integer, GroupId> checkable() {
      return new TreeMap<>(java.util.Map.of(0, GROUP));
    }

    @Override
    public Voters voters(GroupId group) {
      return new Voters(
          cluster.group(group).voters.stream().map(NodeId::new).collect(Collectors.toSet()),
          Set.of());
    }

    @Override
    public @Nullable String stopBlocker() {
      blockerChecked.set(true);
      return stopBlocker;
    }

    @Override
    public void stop(GroupId group, Set<NodeId> correctReplicas, String reason) {
      stops.add(
          correctReplicas.stream().map(NodeId::hex).sorted().collect(Collectors.joining(" ")));
    }
  }

  private DetectorFixture on(String node) {
    return new DetectorFixture(node, Duration.ZERO);
  }

  // ------------------------------------------------------------------ the leader

  @Test
  void agreementIsCounted() {
    DetectorFixture n1 = on(N1);
    n1.detector.checkAll();
    n1.detector.checkAll();
    ConsistencyCheckStats counts = n1.detector.counts(GROUP);
    assertThat(counts.agreed()).isEqualTo(2);
    assertThat(counts.agreedIndex()).isEqualTo(99);
    assertThat(counts.agreedMillis()).isPositive();
    assertThat(counts.disagreed() + counts.incomplete()).isZero();
  }

  @Test
  void unresponsiveReplicaIsIncompleteNotDisagreement() {
    DetectorFixture n1 = on(N1);
    cluster.process(N2).digest = null;
    n1.detector.checkAll();
    cluster.kill(N3);
    n1.detector.checkAll();
    ConsistencyCheckStats counts = n1.detector.counts(GROUP);
    assertThat(counts.incomplete()).isEqualTo(2);
    assertThat(counts.agreed() + counts.disagreed()).isZero();
    assertThat(cluster.process(N2).suspicions).isEmpty();
  }

  @Test
  void responseForOtherIndexOrNodeIsIgnored() throws IOException {
    DetectorFixture n1 = on(N1);
    cluster.process(N2).digest = "d2";
    cluster.process(N2).digestedAt = 98;
    int port = cluster.process(N3).port;
    cluster.kill(N3);
    cluster.start(ModelCluster.id(9), "n3", port).digest = "d3";
    cluster.group(GROUP).open.add(ModelCluster.id(9));
    n1.detector.checkAll();
    assertThat(n1.detector.counts(GROUP).incomplete()).isEqualTo(1);
    assertThat(n1.detector.counts(GROUP).disagreed()).isZero();
  }

  @Test
  void onlyOutvotedReplicaIsSuspectedAfterSecondCheck() {
    DetectorFixture n1 = on(N1);
    cluster.process(N3).digest = "d3";
    n1.detector.checkAll();
    assertThat(n1.detector.counts(GROUP).disagreed()).isEqualTo(2);
    assertThat(cluster.process(N1).checks).hasValue(2);
    assertThat(cluster.process(N3).suspicions).containsExactly(GROUP);
    assertThat(cluster.process(N2).suspicions).isEmpty();
    assertThat(n1.stops).isEmpty();
  }

  @Test
  void noReplicaIsSuspectedWithoutMajority() {
    DetectorFixture n1 = on(N1);
    cluster.process(N2).digest = null;
    cluster.process(N3).digest = "d3";
    n1.detector.checkAll();
    cluster.process(N2).digest = "d2";
    n1.detector.checkAll();
    assertThat(n1.detector.counts(GROUP).disagreed()).isEqualTo(2);
    assertThat(cluster.process(N2).suspicions).isEmpty();
    assertThat(cluster.process(N3).suspicions).isEmpty();
  }

  @Test
  void outvotedLeaderStopsItself() {
    DetectorFixture n1 = on(N1);
    cluster.process(N1).digest = "d0";
    n1.detector.checkAll();
    await().until(() -> !n1.stops.isEmpty());
    assertThat(n1.stops).containsExactly(N2 + " " + N3);
  }

  @Test
  void zeroPeriodSchedulesNothing() {
    var unusedOff = on(N1);
    assertThat(scheduler.getQueue()).isEmpty();
    var unusedHourly = new DetectorFixture(N1, Duration.ofHours(1));
    assertThat(scheduler.getQueue())
        .singleElement()
        .satisfies(task ->
            assertThat(((java.util.concurrent.Delayed) task).getDelay(TimeUnit.SECONDS))
                .isBetween(29L * 60, 60L * 60));
  }

  // ------------------------------------------------------------------ the suspected replica

  private static void suspect(DetectorFixture at) {
    at.detector.onSuspected(GROUP, 7, 99);
  }

  @Test
  void suspectedReplicaStopsAfterConfirmingMajority() {
    DetectorFixture n3 = on(N3);
    cluster.process(N3).digest = "d3";
    suspect(n3);
    await().until(() -> !n3.stops.isEmpty());
    assertThat(n3.stops).containsExactly(N1 + " " + N2);
  }

  /**
   * Every suspicion here is unfounded except the last, which shows that no other condition was
   * missing.
   */
  @Test
  void unfoundedSuspicionDoesNotStopReplica() throws Exception {
    DetectorFixture n3 = on(N3);
    verifyNow(n3); // It agrees with all others.
    cluster.process(N3).digest = "d3";
    cluster.process(N2).digest = null;
    verifyNow(n3); // One other voter is not a majority of three.
    cluster.process(N2).digest = "d2";
    verifyNow(n3); // The others do not agree.
    cluster.process(N2).digest = "d1";
    cluster.process(N2).version = "2";
    verifyNow(n3); // A different version.
    cluster.process(N2).version = "1";
    cluster.process(N2).digestedAt = 98;
    verifyNow(n3); // A stale response.
    cluster.process(N2).digestedAt = 99;
    cluster.process(N3).digestedAt = 98;
    verifyNow(n3); // Its own digest is for another index.
    cluster.process(N3).digest = null;
    verifyNow(n3); // Its own digest is no longer available.
    cluster.process(N3).digest = "d3";
    cluster.process(N3).digestedAt = 99;
    assertThat(n3.blockerChecked).as("no case got as far as the stop blocker check").isFalse();
    n3.stopBlocker = "another group needs it";
    verifyNow(n3);
    assertThat(n3.blockerChecked).isTrue();
    assertThat(n3.stops).isEmpty();
    n3.stopBlocker = null;
    verifyNow(n3);
    assertThat(n3.stops).hasSize(1);
  }

  /** Runs the suspected replica's check synchronously. */
  private static void verifyNow(DetectorFixture at) throws InterruptedException {
    at.detector.verifyOwnReplica(GROUP, 7, 99);
  }
}
