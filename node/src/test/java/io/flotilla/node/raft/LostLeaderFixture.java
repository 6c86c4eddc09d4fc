package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/**
 * A scripted leader that never runs, and three nodes b, c and d that cannot reach each other until
 * {@link #assertServes}.
 */
abstract class LostLeaderFixture {
  static final GroupId GROUP = ScriptedLog.GROUP;

  RaftCluster cluster;
  NodeId lost;
  NodeId b;
  NodeId c;
  NodeId d;
  List<NodeId> three;
  List<NodeId> four;
  ScriptedLog log;

  @BeforeEach
  void partition(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 0, RaftCluster.quick());
    lost = cluster.addNode();
    b = cluster.addNode();
    c = cluster.addNode();
    d = cluster.addNode();
    three = List.of(lost, b, c);
    four = List.of(lost, b, c, d);
    log = new ScriptedLog(cluster, lost);
    List<NodeId> live = List.of(b, c, d);
    live.forEach(node -> cluster.firewall().isolate(node, live));
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  void create(List<NodeId> voters, NodeId... nodes) throws IOException {
    for (NodeId node : nodes) {
      cluster.start(node).createGroup(GROUP, cluster.voters(voters).voters(), List.of()).join();
    }
  }

  void createListener(NodeId node) throws IOException {
    cluster
        .start(node)
        .createGroup(GROUP, cluster.voters(three).voters(), List.of(cluster.peer(node)))
        .join();
  }

  void join(NodeId node) throws IOException {
    cluster.start(node).joinEmpty(GROUP).join();
  }

  void restart(NodeId node) throws IOException {
    cluster.stop(node);
    cluster.start(node);
  }

  /** Connects the nodes, and waits for the end of any membership change and for a write. */
  void assertServes() {
    cluster.firewall().heal();
    await("a leader with a stable configuration")
        .failFast("a node has halted", () -> !cluster.halts().isEmpty())
        .until(() -> cluster.log(cluster.leader(GROUP), GROUP).voters().old().isEmpty());
    cluster.awaitApplied(b, GROUP, cluster.write(GROUP, "served").index());
    assertThat(cluster.journal(b, GROUP).entries()).endsWith("served");
    assertThat(cluster.halts()).isEmpty();
  }
}
