package io.flotilla.node.raft;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.ReplicationHooks;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Ratis calls the {@link ReplicationHooks}, and commits nothing beyond their limit. */
@Tag("cluster")
@SuppressWarnings("NullAway.Init") // initialized at the start of each test
final class CommitWaitTest {
  private static final long NOTHING = -1;

  @TempDir Path directory;
  private final Map<NodeId, Hooks> hooks = new ConcurrentHashMap<>();
  private volatile long limit = Long.MAX_VALUE;
  private RaftCluster cluster;
  private GroupId group;
  private NodeId leader;

  private final class Hooks implements ReplicationHooks {
    final Set<String> received = ConcurrentHashMap.newKeySet();
    final List<LogPosition> checks = new CopyOnWriteArrayList<>();
    volatile long electedTerm;

    @Override
    public void elected(long term) {
      electedTerm = term;
    }

    @Override
    public long limitCommit(long term, long quorumIndex) {
      long allowed = Math.min(limit, quorumIndex);
      checks.add(new LogPosition(term, quorumIndex));
      return allowed;
    }

    @Override
    public boolean observesEntries() {
      return true;
    }

    @Override
    public void received(long leaderTerm, long index, ByteBuffer entry) {
      received.add(new LogPosition(leaderTerm, index) + " " + StandardCharsets.UTF_8.decode(entry));
    }
  }

  private void start(int nodes) throws IOException {
    cluster =
        RaftCluster.of(
            directory,
            nodes,
            RaftCluster.stable(),
            (id, log, loop) -> {
              Hooks own = new Hooks();
              hooks.put(log.self(), own);
              return new JournalMachine(log, loop).withHooks(own);
            });
    group = cluster.createGroup();
    leader = cluster.leader(group);
  }

  @AfterEach
  void stop() {
    cluster.close();
    assertThat(cluster.halts()).isEmpty();
  }

  @Test
  void successorOfIsolatedLeaderHoldsInheritedEntries() throws IOException {
    start(3);
    LogPosition inherited = appendHeld("inherited");
    cluster.firewall().isolate(leader, cluster.nodes());
    assertNextLeaderHolds(inherited, cluster.others(leader));
  }

  @Test
  void targetOfTransferHoldsInheritedEntries() throws IOException {
    start(3);
    LogPosition inherited = appendHeld("inherited");
    NodeId target = cluster.others(leader).getFirst();
    await("a transfer")
        .until(() -> {
          cluster
              .host(leader)
              .transferLeadership(group, target)
              .handle((done, timeout) -> true)
              .join();
          return cluster.log(leader, group).currentTerm() > inherited.term();
        });
    assertNextLeaderHolds(inherited, cluster.nodes());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void restartedLeaderHoldsInheritedEntries(int nodes) throws IOException {
    start(nodes);
    LogPosition inherited = appendHeld("inherited");
    cluster.stopAll();
    for (NodeId node : cluster.nodes()) {
      cluster.start(node);
    }
    assertNextLeaderHolds(inherited, cluster.nodes());
  }

  @Test
  void followersReportHeldEntriesAndCommitUpToTheLimit() throws IOException {
    start(3);
    LogPosition first = appendHeld("first");
    LogPosition second = appendHeld("second");
    for (NodeId follower : cluster.others(leader)) {
      assertThat(hooksOf(follower).received).containsOnly(first + " first", second + " second");
      assertThat(cluster.log(follower, group).persistedIndex()).isEqualTo(second.index());
    }

    limit = first.index();
    cluster.log(leader, group).recheckCommit();

    for (NodeId node : cluster.nodes()) {
      cluster.awaitApplied(node, group, first.index());
      assertThat(cluster.log(node, group).committedIndex()).isEqualTo(first.index());
    }
  }

  @Test
  void logTailIsSearchedUpTo64Entries() throws IOException {
    start(1);
    ShardLog log = cluster.log(leader, group);
    Predicate<ByteBuffer> isFlag = StandardCharsets.UTF_8.encode("flag")::equals;
    long flag = appendHeld("flag").index();
    assertThat(log.mayHaveEntry(flag - 1, isFlag)).isTrue();
    assertThat(log.mayHaveEntry(flag, isFlag)).isFalse();
    assertThat(log.mayHaveEntry(-1, entry -> !isFlag.test(entry)))
        .as("Ratis's own entries")
        .isFalse();

    for (int i = 0; i < 63; i++) {
      cluster.propose(leader, group, "other");
    }
    assertThat(appendHeld("other").index()).isEqualTo(flag + 64);
    assertThat(log.mayHaveEntry(flag, isFlag)).isFalse();

    appendHeld("other");
    assertThat(log.mayHaveEntry(flag, isFlag)).isTrue();
  }

  /** Stops all commits, and waits until every replica has acknowledged a new entry. */
  private LogPosition appendHeld(String text) {
    limit = NOTHING;
    TestProposal proposal = cluster.propose(leader, group, text);
    await("the append").until(() -> proposal.position() != null);
    LogPosition position = requireNonNull(proposal.position());
    ShardLog log = cluster.log(leader, group);
    await("all acknowledgments")
        .until(() ->
            log.persistedIndex() >= position.index()
                && cluster.others(leader).stream()
                    .allMatch(node -> log.matchIndex(node) >= position.index()));
    return position;
  }

  private void assertNextLeaderHolds(LogPosition inherited, List<NodeId> connected) {
    NodeId next =
        await("a quorum for the first entry of a later term")
            .until(
                () ->
                    connected.stream()
                        .filter(node ->
                            hooksOf(node).checks.stream()
                                .anyMatch(check ->
                                    check.index() > inherited.index()
                                        && check.term() == hooksOf(node).electedTerm))
                        .findAny(),
                Optional::isPresent)
            .orElseThrow();
    ShardLog log = cluster.log(next, group);
    // Once another check has begun, the previous one has had its effect.
    int checks = hooksOf(next).checks.size();
    await("another commit check")
        .until(() -> {
          connected.forEach(node -> cluster.log(node, group).recheckCommit());
          return hooksOf(next).checks.size() > checks || !log.isLeader();
        });

    assertThat(log.isLeaderReady()).isFalse();
    for (NodeId node : cluster.nodes()) {
      assertThat(cluster.log(node, group).committedIndex()).isLessThan(inherited.index());
    }

    limit = Long.MAX_VALUE;
    log.recheckCommit();
    connected.forEach(node -> cluster.awaitApplied(node, group, inherited.index()));
  }

  private Hooks hooksOf(NodeId node) {
    return requireNonNull(hooks.get(node));
  }
}
