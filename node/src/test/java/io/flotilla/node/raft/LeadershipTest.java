package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.transport.RaftLinks;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.common.util.concurrent.MoreExecutors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.LoggerFactory;

/**
 * Uses a firewall to produce each outcome that {@link io.flotilla.node.consensus.Proposal}
 * documents for an entry during a leadership change.
 */
@Tag("cluster")
class LeadershipTest {
  private static RaftCluster cluster;

  @BeforeAll
  static void start(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable());
  }

  @AfterAll
  static void stop() {
    cluster.close();
  }

  @AfterEach
  void heal() {
    cluster.firewall().heal();
  }

  /**
   * Ratis returns NotLeader for such an entry; a naive client would resend it and apply it twice.
   */
  @Test
  void entryWithLostAcksIsUnknownThenApplied() {
    GroupId group = cluster.createGroup();
    cluster.write(group, "before");
    NodeId leader = cluster.leader(group);
    // The leader too, so that its successor cannot commit the entry before the heal.
    cluster.nodes().forEach(cluster.firewall()::muteAcknowledgements);
    long index = division(leader, group).getRaftLog().getNextIndex();
    TestProposal p = cluster.propose(leader, group, "ambiguous");
    await("a follower has the entry")
        .until(() ->
            cluster.others(leader).stream()
                .anyMatch(node -> division(node, group).getRaftLog().getNextIndex() > index));
    stepDown(leader, group);
    RaftCluster.awaitEvent(p, "unknown");
    assertThat(p.events()).containsExactly("unknown");

    cluster.firewall().heal();
    RaftCluster.awaitEvent(p, "applied");
    assertThat(p.events()).containsExactly("unknown", "applied");
    LogPosition position = Objects.requireNonNull(p.position());
    for (NodeId node : cluster.nodes()) {
      cluster.awaitApplied(node, group, position.index());
      assertThat(cluster.journal(node, group).entries()).containsExactly("before", "ambiguous");
      assertThat(cluster.journal(node, group).faults()).isEmpty();
    }
  }

  @Test
  void partitionedLeadersEntryIsUnknownThenOverwritten() {
    GroupId group = cluster.createGroup();
    cluster.write(group, "before");
    NodeId old = cluster.leader(group);
    cluster.firewall().isolate(old, cluster.nodes());
    TestProposal lost = cluster.propose(old, group, "lost");
    NodeId next = cluster.leaderOtherThan(group, old);
    TestProposal won = cluster.propose(next, group, "won");
    RaftCluster.awaitEvent(won, "applied");
    stepDown(old, group);
    RaftCluster.awaitEvent(lost, "unknown");

    cluster.firewall().heal();
    RaftCluster.awaitEvent(lost, "overtaken");
    assertThat(lost.events()).containsExactly("unknown", "overtaken");
    cluster.awaitApplied(old, group, Objects.requireNonNull(won.position()).index());
    assertThat(cluster.journal(old, group).entries()).containsExactly("before", "won");
    assertThat(cluster.journal(old, group).faults()).isEmpty();
  }

  /**
   * Without the watchdog this leader would never step down: the writes keep its event queue from
   * being empty for a whole timeout.
   */
  @Test
  void partitionedLeaderStepsDownUnderWrites() {
    GroupId group = cluster.createGroup();
    NodeId old = cluster.leader(group);
    long before = cluster.host(old).counters().watchdogStepDowns.sum();
    cluster.firewall().isolate(old, cluster.nodes());
    try (Watchdog watchdog = watchdogWithDefaultTimeouts(old)) {
      watchdog.start();
      await("the partitioned leader steps down under writes")
          .pollInterval(Duration.ofMillis(5))
          .until(() -> {
            cluster.propose(old, group, "unheard");
            return !cluster.log(old, group).isLeader();
          });
    }
    assertThat(cluster.host(old).counters().watchdogStepDowns.sum()).isGreaterThan(before);
    await("its state machine is notified")
        .until(() -> cluster.journal(old, group).leaders().getLast().equals("nobody"));
  }

  /**
   * Ratis drops a commit check that is requested from an interrupted thread. With one entry in
   * flight, no other check would follow.
   */
  @Test
  void lostCommitCheckIsRetried() {
    GroupId group = cluster.createGroup();
    cluster.write(group, "before");
    NodeId leader = cluster.leader(group);
    long before = cluster.host(leader).counters().watchdogStepDowns.sum();
    RaftLog raftLog = division(leader, group).getRaftLog();
    long index = raftLog.getNextIndex();
    cluster.onAppendResponse(() -> {
      // Wait for the leader's own flush, whose commit check is not lost.
      await().pollInterval(Duration.ofMillis(1)).until(() -> raftLog.getFlushIndex() >= index);
      Thread.currentThread().interrupt();
    });
    try {
      TestProposal p = cluster.propose(leader, group, "held by all");
      RaftCluster.awaitEvent(p, "applied");
      assertThat(p.events()).containsExactly("applied");
    } finally {
      cluster.onAppendResponse(null);
    }
    assertThat(cluster.host(leader).counters().watchdogStepDowns.sum()).isEqualTo(before);
  }

  /**
   * A second watchdog for a node, whose own never times out in a stable cluster. Tests start it
   * after injecting the fault, so that a stall cannot end the leadership earlier.
   */
  private static Watchdog watchdogWithDefaultTimeouts(NodeId node) {
    return new Watchdog(cluster.host(node), RaftCluster.quick());
  }

  private static void stepDown(NodeId leader, GroupId group) {
    // The request can time out in a stall and still take effect; callers wait for the effect.
    var unused = cluster.host(leader).stepDown(group);
  }

  private static RaftServer.Division division(NodeId node, GroupId group) {
    return Objects.requireNonNull(((Replica) cluster.log(node, group)).division());
  }

  /**
   * A chaos run ended with such a leader: Ratis missed a commit check, and the next entry, which
   * would have triggered one, was waiting for this one. Here Ratis's own follower gap limit keeps
   * the leader from committing an entry that two of three have.
   */
  @Test
  void leaderWithStalledCommitStepsDown() {
    GroupId group = cluster.createGroup();
    NodeId old = cluster.nodes().getFirst();
    List<NodeId> others = cluster.others(old);
    RaftProperties properties = division(old, group).getRaftServer().getProperties();
    RaftServerConfigKeys.Write.setFollowerGapRatioMax(properties, 1e-6f);
    try {
      cluster.transferLeadership(group, others.getFirst());
      cluster.transferLeadership(group, old); // a leader reads its settings when elected
      cluster.write(group, "before");
      long before = cluster.host(old).counters().watchdogStepDowns.sum();
      cluster.firewall().isolate(others.getLast(), cluster.nodes());
      TestProposal p = cluster.propose(old, group, "held by two");
      await("the entry is reported as pending")
          .pollInterval(Duration.ofMillis(5))
          .until(() -> cluster.host(old).pendingMillis(group) > 500);

      // The next leader, even if it is the same node, commits normally.
      RaftServerConfigKeys.Write.setFollowerGapRatioMax(properties, -1f);
      try (Watchdog watchdog = watchdogWithDefaultTimeouts(old)) {
        watchdog.start();
        RaftCluster.awaitEvent(p, "unknown");
      }
      assertThat(cluster.host(old).counters().watchdogStepDowns.sum()).isGreaterThan(before);

      RaftCluster.awaitEvent(p, "applied");
      assertThat(p.events()).containsExactly("unknown", "applied");
      NodeId next = cluster.leader(group);
      await("nothing is pending").until(() -> cluster.host(next).pendingMillis(group) == 0);
    } finally {
      RaftServerConfigKeys.Write.setFollowerGapRatioMax(properties, -1f);
    }
  }

  /**
   * The Ratis thread that advances the commit index also performs step-downs. If it dies, the
   * leader's heartbeats keep the others from ever electing a new one.
   */
  @Test
  void nodeHaltsIfLeaderNeitherCommitsNorStepsDown() {
    GroupId group = cluster.createGroup();
    cluster.write(group, "before");
    NodeId old = cluster.leader(group);
    // Ratis prints group ids in uppercase.
    String member = old.hex() + "@group-" + group.toString().substring(24);
    Thread eventThread =
        Thread.getAllStackTraces().keySet().stream()
            .filter(t -> t.getName().equalsIgnoreCase(member + "-LeaderStateImpl"))
            .findFirst()
            .orElseThrow();
    eventThread.interrupt();
    await("the thread exits")
        .dontCatchUncaughtExceptions() // it exits with one
        .until(() -> !eventThread.isAlive());
    TestProposal p = cluster.propose(old, group, "not looked at");
    try (Watchdog watchdog = watchdogWithDefaultTimeouts(old)) {
      watchdog.start();
      await("a halt")
          .dontCatchUncaughtExceptions()
          .until(() -> cluster.halts().stream().anyMatch(h -> h.contains(group.toString())));
    }
    assertThat(cluster.halts())
        .anySatisfy(h ->
            assertThat(h)
                .contains(old.brief(), group.toString(), "commits nothing", "does not step down"));
    assertThat(cluster.log(old, group).isLeader()).as("it claims no leadership").isFalse();
    assertThat(p.events()).doesNotContain("applied");
  }

  @Test
  void leadershipIsTransferredOnRequest() {
    GroupId group = cluster.createGroup();
    NodeId old = cluster.leader(group);
    NodeId target = cluster.others(old).getFirst();
    cluster.transferLeadership(group, target);
    LogPosition at = cluster.write(group, "after");
    cluster.awaitApplied(old, group, at.index());
    assertThat(cluster.journal(target, group).leaders()).anyMatch(l -> l.endsWith(" me"));
  }

  @Test
  void timeoutOfFinishedTransferDoesNotEndTheNext() throws IOException {
    GroupId group = cluster.createGroup();
    NodeId first = cluster.leader(group);
    NodeId second = cluster.others(first).getFirst();
    cluster.transferLeadership(group, second);
    cluster.transferLeadership(group, first);
    CompletableFuture<Boolean> released = new CompletableFuture<>();
    cluster.interceptRpcs((subject, request) ->
        subject == RaftLinks.Subject.START_ELECTION
            ? released.thenCompose(unused -> request.get())
            : request.get());
    try {
      RaftServer.Division division = division(first, group);
      CompletableFuture<RaftClientReply> transfer =
          division
              .getRaftServer()
              .transferLeadershipAsync(
                  new TransferLeadershipRequest(
                      ClientId.randomId(),
                      division.getId(),
                      RatisRequests.id(group),
                      1,
                      RaftPeerId.valueOf(second.hex()),
                      TestTimeouts.WAIT.toMillis()));

      // Ratis's timers cannot be advanced.
      await("the transfer outlasts the first one's timeout")
          .during(RaftGroupOperations.TRANSFER_TIMEOUT)
          .until(() -> !transfer.isDone());
    } finally {
      released.complete(true);
      cluster.interceptRpcs((subject, request) -> request.get());
    }
  }

  @Test
  void followerCannotTransferLeadership() {
    GroupId group = cluster.createGroup();
    NodeId leader = cluster.leader(group);
    NodeId follower = cluster.others(leader).getFirst();
    assertThatThrownBy(() -> cluster.host(follower).transferLeadership(group, follower).join())
        .isInstanceOf(CompletionException.class)
        .cause()
        .isInstanceOfSatisfying(
            MembershipException.class,
            e -> assertThat(e.reason()).isEqualTo(MembershipException.Reason.NOT_LEADER));
  }

  /**
   * Worst case for the loop contract: other tasks keep it busy while entries arrive, so most
   * entries cannot run on the apply thread.
   */
  @Test
  void entriesAreAppliedInOrderOnBusyLoop() throws Exception {
    GroupId group = cluster.createGroup();
    NodeId leader = cluster.leader(group);
    var loop = Objects.requireNonNull(cluster.host(leader).loop(group));
    CountDownLatch reads = new CountDownLatch(20_000);
    Thread reader =
        new Thread(() -> {
          for (int i = 0; i < 20_000; i++) {
            if (i % 2 == 0 || !loop.tryRun(reads::countDown)) {
              loop.execute(reads::countDown);
            }
          }
        });
    reader.start();
    List<TestProposal> proposals =
        java.util.stream.IntStream.range(0, 200)
            .mapToObj(i -> cluster.propose(leader, group, "e" + i))
            .toList();
    proposals.forEach(p -> RaftCluster.awaitEvent(p, "applied"));
    reader.join();
    assertThat(reads.await(TestTimeouts.WAIT.toSeconds(), java.util.concurrent.TimeUnit.SECONDS))
        .isTrue();
    assertThat(cluster.journal(leader, group).entries())
        .isEqualTo(java.util.stream.IntStream.range(0, 200).mapToObj(i -> "e" + i).toList());
    assertThat(cluster.journal(leader, group).faults()).isEmpty();
  }

  @Test
  void applyFailureHaltsNodeAndNamesEntry() {
    GroupId group = cluster.createGroup();
    NodeId leader = cluster.leader(group);
    cluster
        .journal(leader, group)
        .beforeApply(entry -> {
          throw new IllegalStateException("a bug");
        });
    TestProposal poison = cluster.propose(leader, group, "poison");
    await("a halt")
        .until(() -> cluster.halts().stream().anyMatch(h -> h.contains(group.toString())));
    LogPosition position = Objects.requireNonNull(poison.position());
    assertThat(cluster.halts())
        .anySatisfy(h ->
            assertThat(h)
                .contains(
                    "entry " + group + "/" + position.term() + "/" + position.index() + ":",
                    "a bug"));
    assertThat(cluster.log(leader, group).isLeader())
        .as("a halted replica claims no leadership")
        .isFalse();
    TestProposal after = cluster.propose(leader, group, "after");
    assertThat(cluster.journal(leader, group).entries()).isEmpty();
    assertThat(after.events()).doesNotContain("applied");
  }

  /** Ratis closes a group when its log or apply thread fails, and keeps running without it. */
  @Test
  void groupClosedByRatisHaltsNode() {
    GroupId group = cluster.createGroup();
    NodeId node = cluster.nodes().getFirst();
    division(node, group).close();
    await("a halt")
        .until(() ->
            cluster.halts().stream()
                .anyMatch(h -> h.contains(group.toString()) && h.contains("closed the replica")));
  }

  /** A closed log throws when queried, and the node's other groups must still be checked. */
  @Test
  void watchdogSurvivesClosedLeader() {
    ListAppender<ILoggingEvent> logged = new ListAppender<>();
    Logger watchdog = (Logger) LoggerFactory.getLogger(Watchdog.class);
    logged.start();
    watchdog.addAppender(logged);
    try {
      GroupId group = cluster.createGroup();
      division(cluster.leader(group), group).close();
      await("a halt")
          .until(() ->
              cluster.halts().stream()
                  .anyMatch(h -> h.contains(group.toString()) && h.contains("closed the replica")));
    } finally {
      watchdog.detachAppender(logged);
    }
    // One check may have raced with the log closing.
    assertThat(logged.list).extracting(ILoggingEvent::getFormattedMessage).hasSizeLessThan(2);
  }

  @Test
  void logWriteFailureHaltsNode() {
    GroupId group = cluster.createGroup();
    NodeId node = cluster.nodes().getFirst();
    RaftServer.Division division = division(node, group);
    division.getStateMachine().event().notifyLogFailed(new IOException("no space left"), null);
    assertThat(cluster.halts())
        .anyMatch(h -> h.contains(group.toString()) && h.contains("no space left"));
    assertThat(cluster.log(node, group).isLeaderReady()).isFalse();
  }

  /** This lets the balancer detect a stopped node long before it counts as silent. */
  @Test
  void leaderReportsFailingFollowers() throws IOException {
    GroupId group = cluster.createGroup();
    NodeId follower = cluster.others(cluster.leader(group)).getFirst();
    cluster.stop(follower);
    try {
      awaitFailing(group, List.of(follower));
    } finally {
      cluster.start(follower);
    }
    awaitFailing(group, List.of());
  }

  private static void awaitFailing(GroupId group, List<NodeId> expected) {
    await()
        .until(() ->
            Objects.requireNonNull(cluster.host(cluster.leader(group)).status(group))
                .followers()
                .stream()
                .filter(GroupStatus.Follower::failing)
                .map(GroupStatus.Follower::node)
                .toList()
                .equals(expected));
  }

  @Test
  void writesContinueAfterTransferRpcFailsImmediately() throws ReflectiveOperationException {
    GroupId group = cluster.createGroup();
    NodeId leader = cluster.leader(group);
    NodeId target = cluster.others(leader).getFirst();
    cluster.awaitApplied(target, group, cluster.write(group, "before").index());
    await("the target's acknowledgement")
        .until(() ->
            cluster.status(leader, group).followers().stream()
                .allMatch(each -> each.matched() == cluster.status(leader, group).logLast()));
    // With a direct executor the call has always failed by the time Ratis checks it.
    RaftServer.Division division = cluster.division(leader, group);
    Field executor = division.getClass().getDeclaredField("serverExecutor");
    executor.setAccessible(true);
    Object pool = executor.get(division);
    executor.set(division, MoreExecutors.newDirectExecutorService());
    CompletableFuture<byte[]> noLink = CompletableFuture.failedFuture(new IOException("no link"));
    cluster.interceptRpcs(
        (subject, request) -> subject == RaftLinks.Subject.START_ELECTION ? noLink : request.get());
    try {
      assertThat(cluster.host(leader).transferLeadership(group, target))
          .failsWithin(TestTimeouts.WAIT);

      RaftCluster.awaitEvent(cluster.propose(leader, group, "after"), "applied");
    } finally {
      executor.set(division, pool);
      cluster.interceptRpcs((subject, request) -> request.get());
    }
  }
}
