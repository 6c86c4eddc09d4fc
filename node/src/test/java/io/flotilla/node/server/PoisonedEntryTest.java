package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.config.ConfigKeys;
import io.flotilla.node.config.LogEntryId;
import io.flotilla.node.config.NodeConfig;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.consensus.Proposal;
import io.flotilla.node.consensus.ReplicatedStateMachine;
import io.flotilla.node.consensus.ShardLog;
import io.flotilla.node.raft.JournalMachine;
import io.flotilla.node.raft.RaftCluster;
import io.flotilla.node.raft.TestProposal;
import io.flotilla.node.replicas.PoisonEntrySkipper;
import io.flotilla.statemachine.ids.NodeId;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * An entry that makes the state machine throw halts every replica until an operator configures it
 * to be skipped; then all continue as if it had never existed.
 */
class PoisonedEntryTest {
  private static final Pattern ENTRY_ID =
      Pattern.compile("at entry ([0-9a-f-]{36})/(\\d+)/(\\d+):");

  @TempDir Path dir;

  private final Map<NodeId, JournalMachine> journals = new ConcurrentHashMap<>();
  private final Map<NodeId, Set<LogPosition>> skippedEntries = new ConcurrentHashMap<>();

  private RaftCluster cluster() throws Exception {
    return RaftCluster.of(
        dir,
        3,
        RaftCluster.stable(),
        (group, log, loop) -> {
          JournalMachine journal = new JournalMachine(log, loop);
          journal.beforeApply(text -> {
            if (text.equals("poison")) {
              throw new IllegalStateException("state machine bug");
            }
          });
          journals.put(log.self(), journal);
          return new PoisonEntrySkipper(
              group, journal, skippedEntries.getOrDefault(log.self(), Set.of()));
        });
  }

  private static void awaitHalts(RaftCluster cluster, int count) {
    await("halts of " + count + " replicas, so far " + cluster.halts())
        .until(() -> cluster.halts().size() >= count);
  }

  private JournalMachine journal(NodeId node) {
    return Objects.requireNonNull(journals.get(node));
  }

  @Tag("cluster")
  @Test
  void replicasHaltUntilEntryIsSkippedThenAgree() throws Exception {
    try (RaftCluster cluster = cluster()) {
      GroupId group = cluster.createGroup();
      cluster.write(group, "before");
      TestProposal poison = cluster.propose(cluster.leader(group), group, "poison");
      awaitHalts(cluster, 3);
      assertThat(poison.events()).doesNotContain("applied");

      Matcher entryId = ENTRY_ID.matcher(cluster.halts().getFirst());
      assertThat(entryId.find()).as(cluster.halts().getFirst()).isTrue();
      assertThat(entryId.group(1)).isEqualTo(group.toString());
      LogPosition at =
          new LogPosition(Long.parseLong(entryId.group(2)), Long.parseLong(entryId.group(3)));
      assertThat(cluster.halts()).allMatch(h -> h.contains(entryId.group()));

      // Restarted without changes, they halt again.
      restart(cluster, cluster.nodes());
      awaitHalts(cluster, 6);

      // Skipped on two of three: the third halts again without affecting the other two.
      List<NodeId> two = cluster.nodes().subList(0, 2);
      NodeId third = cluster.nodes().get(2);
      two.forEach(n -> skippedEntries.put(n, Set.of(at)));
      restart(cluster, cluster.nodes());
      awaitHalts(cluster, 7);
      assertThat(cluster.halts().getLast()).startsWith(third.brief());
      cluster.stop(third);
      LogPosition end = cluster.write(group, "after");
      for (NodeId node : two) {
        cluster.awaitApplied(node, group, end.index());
      }

      skippedEntries.put(third, Set.of(at));
      cluster.start(third);
      cluster.awaitApplied(third, group, end.index());
      assertThat(cluster.halts()).hasSize(7);
      for (NodeId node : cluster.nodes()) {
        assertThat(journal(node).entries()).containsExactly("before", "after");
        assertThat(journal(node).faults()).isEmpty();
      }
    }
  }

  private static void restart(RaftCluster cluster, List<NodeId> nodes) throws Exception {
    cluster.stopAll();
    for (NodeId node : nodes) {
      cluster.start(node);
    }
  }

  /**
   * One process cannot both propose and skip an entry, but a waiting proposer must still not block
   * forever.
   */
  @Test
  void proposerOfSkippedEntryIsNotified() {
    List<String> calls = new ArrayList<>();
    PoisonEntrySkipper skipping =
        new PoisonEntrySkipper(
            new GroupId(new UUID(1, 2)),
            new RecordingMachine(calls),
            Set.of(new LogPosition(3, 7)));
    TestProposal own = new TestProposal("poison");
    skipping.apply(3, 6, own.entry(), null);
    skipping.apply(3, 7, own.entry(), own);
    skipping.apply(4, 8, own.entry(), null);
    assertThat(calls).containsExactly("apply 3/6", "skip 3/7", "apply 4/8");
    assertThat(own.events()).containsExactly("unknown", "overtaken");
  }

  @Test
  void entryIdInConfigMatchesLogFormat() throws Exception {
    String name = "0b310000-0000-0000-0000-000000000001/7/123456";
    NodeConfig config =
        NodeConfig.parse(
            "node.yaml",
            "node: {name: n1, directory: /data}\nraft: {skip-entries: [\"" + name + "\"]}\n");
    assertThat(config.of(ConfigKeys.RAFT_SKIP_ENTRIES))
        .extracting(LogEntryId::toString)
        .containsExactly(name);
  }

  private record RecordingMachine(List<String> calls) implements ReplicatedStateMachine {
    @Override
    public void apply(long term, long index, ByteBuffer entry, @Nullable Proposal own) {
      calls.add("apply " + term + "/" + index);
    }

    @Override
    public void pass(long term, long index) {
      calls.add("skip " + term + "/" + index);
    }

    @Override
    public void leaderChanged(ShardLog.@Nullable LeaderHint leader, boolean selfIsLeader) {}

    @Override
    public PendingSnapshot beginSnapshot() {
      throw new AssertionError("no snapshot");
    }

    @Override
    public void restore(LogPosition position, InputStream snapshot) {}
  }
}
