package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.lang.management.LockInfo;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.ElectionHooks;
import org.apache.ratis.server.impl.ExecutionHooks;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * The event loop commits and applies cheap entries, but never waits for a group. Where a test
 * blocks one group, it stays blocked until the other has served, so a blocked event loop fails the
 * test however long the timeouts are.
 */
@Tag("cluster")
final class ReplicaSchedulerTest {
  private static final String EVENT_LOOP = "sockets";
  private static final String REQUEST_VOTE = "RaftServerImpl.requestVote";

  private final Map<String, String> threadByEntry = new ConcurrentHashMap<>();
  private RaftCluster cluster;
  private GroupId group;
  private GroupId other;
  private NodeId leader;
  private int writes;

  @BeforeEach
  void leadTwoGroupsOnOneNode(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable());
    group = cluster.createGroup();
    other = cluster.createGroup();
    leader = cluster.leader(group);
    cluster.transferLeadership(other, leader);
    for (GroupId each : List.of(group, other)) {
      cluster.journal(leader, each).beforeApply(this::recordThread);
    }
  }

  @AfterEach
  void stop() {
    cluster.close();
    assertThat(cluster.halts()).isEmpty();
    assertThat(cluster.journal(leader, group).faults()).isEmpty();
  }

  /** Any one entry may go to Ratis's thread, which wakes by itself ten times per second. */
  @Test
  void leaderCommitsAndAppliesCheapEntriesOnEventLoop() {
    await().pollInterval(Duration.ofMillis(1)).until(() -> write(group).startsWith(EVENT_LOOP));
  }

  @Test
  void expensiveEntriesAreAppliedOnEachGroupsOwnThreads() {
    List<Set<String>> threads = new ArrayList<>();
    for (GroupId each : List.of(group, other)) {
      cluster.journal(leader, each).setApplyCost(RaftEventLoop.APPLY_BUDGET + 1);
      threads.add(IntStream.range(0, 20).mapToObj(i -> write(each)).collect(Collectors.toSet()));
    }
    assertThat(threads.getFirst()).doesNotContainAnyElementsOf(threads.getLast());
    threads.forEach(names -> assertThat(names).noneMatch(name -> name.startsWith(EVENT_LOOP)));
  }

  @Test
  void followersNeverApplyOnEventLoop() {
    NodeId follower = cluster.others(leader).getFirst();
    cluster.journal(leader, group).beforeApply(entry -> {});
    cluster.journal(follower, group).beforeApply(this::recordThread);
    for (int i = 0; i < 20; i++) {
      cluster.write(group, "entry " + i);
    }
    await().until(() -> threadByEntry.size() == 20);
    assertThat(threadByEntry.values()).noneMatch(name -> name.startsWith(EVENT_LOOP));
  }

  @Test
  void batchingFollowerAppliesItsLastEntriesAndCanLead() {
    NodeId follower = cluster.others(leader).getFirst();
    cluster.log(follower, group).setBatchedApply(true);
    cluster.log(leader, group).sendCommitsEagerly(follower);
    for (int i = 0; i < FollowerApplyPolicy.BATCH_ENTRIES + 3; i++) {
      write(group);
    }
    cluster.awaitApplied(follower, group, cluster.write(group, "last").index());

    write(group);
    cluster.transferLeadership(group, follower);
    cluster.write(group, "as the leader");
    assertThat(cluster.journal(follower, group).entries()).hasSize(writes + 2);
  }

  @Test
  void entriesStayInOrderWhileThreadsAlternate() {
    List<String> expected = new ArrayList<>();
    JournalMachine journal = cluster.journal(leader, group);
    for (int round = 0; round < 100; round++) {
      for (int i = 0; i < 5; i++) {
        String text = ((round + i) % 7 == 0 ? JournalMachine.SLOW : "") + expected.size();
        expected.add(text);
        cluster.propose(leader, group, text);
        if (i == round % 10) {
          journal.loop().execute(Thread::yield);
        }
      }
      expected.add("last " + round);
      cluster.write(group, expected.getLast());
    }
    assertThat(journal.entries()).isEqualTo(expected);
  }

  @Test
  void longScriptDoesNotStallOtherGroup() {
    CompletableFuture<Void> finished = new CompletableFuture<>();
    cluster
        .nodes()
        .forEach(node -> cluster.journal(node, group).beforeApply(entry -> finished.join()));
    try {
      cluster.propose(leader, group, JournalMachine.SLOW);
      TestProposal behind = cluster.propose(leader, group, "cheap, but behind the script");
      assertOtherGroupServes();
      assertThat(behind.events()).isEmpty();
    } finally {
      finished.complete(null);
    }
    write(group);
  }

  /** The vote request holds the leader's lock, as if it were waiting for the disk. */
  @Test
  void slowVoteDoesNotStallOtherGroup() {
    awaitNoCommitChecks();
    RaftServer.Division division = cluster.division(leader, group);
    RaftServer.Division candidate = cluster.division(cluster.others(leader).getFirst(), group);
    CompletableFuture<Void> voting = new CompletableFuture<>();
    CompletableFuture<Void> written = new CompletableFuture<>();
    CodeInjectionForTesting.put(
        REQUEST_VOTE,
        (local, remote, args) -> {
          if (leader.hex().equals(String.valueOf(local))) {
            synchronized (division) {
              voting.complete(null);
              written.join();
            }
          }
          return false;
        });
    try {
      await("a vote request holds the lock")
          .until(() -> {
            ElectionHooks.campaign(candidate);
            return voting.isDone();
          });
      assertThat(replica().scheduler().scheduleCommit()).isTrue();
      assertOtherGroupServes();
    } finally {
      written.complete(null);
      CodeInjectionForTesting.remove(REQUEST_VOTE);
    }
  }

  /** The leader's event thread holds the lock while it steps down. */
  @Test
  void slowStepDownDoesNotStallOtherGroup() {
    awaitNoCommitChecks();
    RaftServer.Division division = cluster.division(leader, group);
    synchronized (division) {
      ExecutionHooks.wakeCommitter(division);
      await("the event thread waits for the lock")
          .until(() ->
              threadsBlockedOn(division).stream().anyMatch(name -> name.endsWith("StateImpl")));
      assertThat(replica().scheduler().scheduleCommit()).isTrue();
      assertOtherGroupServes();
    }
  }

  /** Waits until the event loop has handled every acknowledgment of the group. */
  private void awaitNoCommitChecks() {
    long last = cluster.write(group, "acknowledged by all").index();
    await().until(() -> cluster.log(leader, group).followersPersisted(last) == 2);
    write(other);
  }

  private Replica replica() {
    return (Replica) cluster.log(leader, group);
  }

  private void recordThread(String entry) {
    threadByEntry.put(entry, Thread.currentThread().getName());
  }

  /** Writes an entry, and returns the name of the thread on which the leader applied it. */
  private String write(GroupId to) {
    String text = "entry " + ++writes;
    cluster.write(to, text);
    return threadByEntry.getOrDefault(text, "");
  }

  private void assertOtherGroupServes() {
    long term = cluster.log(leader, other).currentTerm();
    for (int i = 0; i < 20; i++) {
      write(other);
    }
    long last = cluster.write(other, "last").index();
    cluster.others(leader).forEach(follower -> cluster.awaitApplied(follower, other, last));
    assertThat(cluster.log(leader, other).currentTerm()).isEqualTo(term);
  }

  private static List<String> threadsBlockedOn(Object lock) {
    return Arrays.stream(ManagementFactory.getThreadMXBean().dumpAllThreads(false, false))
        .filter(thread -> {
          LockInfo waits = thread.getLockInfo();
          return thread.getThreadState() == Thread.State.BLOCKED
              && waits != null
              && waits.getIdentityHashCode() == System.identityHashCode(lock);
        })
        .map(ThreadInfo::getThreadName)
        .toList();
  }
}
