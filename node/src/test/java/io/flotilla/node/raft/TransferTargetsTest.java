package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.LogPosition;
import io.flotilla.node.raft.GroupStatus.Follower;
import io.flotilla.statemachine.ids.NodeId;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** Leadership goes only to a node that can serve immediately. */
final class TransferTargetsTest {
  private static final long COMMITTED = 1000;
  private static final NodeId B = new NodeId("b".repeat(40));
  private static final NodeId C = new NodeId("c".repeat(40));
  private static final NodeId LISTENER = new NodeId("d".repeat(40));

  private final TransferTargets targets = new TransferTargets(Duration.ofSeconds(1));

  private static GroupStatus leading(Follower... followers) {
    return new GroupStatus(
        new GroupId(new UUID(0, 1)),
        GroupStatus.Role.LEADER,
        0,
        1,
        null,
        COMMITTED,
        new LogPosition(1, COMMITTED),
        0,
        COMMITTED,
        COMMITTED,
        0,
        -1,
        List.of(new Peer(B, "b", 1), new Peer(C, "c", 1)),
        List.of(new Peer(LISTENER, "d", 1)),
        List.of(followers));
  }

  @Test
  void silentOrFailingFollowerIsRejected() {
    GroupStatus status =
        leading(new Follower(B, COMMITTED, 1001, false), new Follower(C, COMMITTED, 10, true));
    assertThat(targets.obstacle(status, B)).isEqualTo("does not respond to the leader");
    assertThat(targets.obstacle(status, C)).isEqualTo("does not respond to the leader");
  }

  @Test
  void laggingFollowerIsRejected() {
    long oldest = COMMITTED - TransferTargets.LAG_ENTRIES_MAX;
    GroupStatus status =
        leading(new Follower(B, oldest - 1, 10, false), new Follower(C, oldest, 10, false));
    assertThat(targets.obstacle(status, B)).isEqualTo("is 101 log entries behind");
    assertThat(targets.eligible(status)).containsExactly(C);
  }

  @Test
  void listenerIsRejected() {
    assertThat(targets.eligible(leading(new Follower(LISTENER, COMMITTED, 10, false)))).isEmpty();
  }

  @Test
  void nodeCheckAppliesToFollowersThatRaftAccepts() {
    GroupStatus status =
        leading(new Follower(B, COMMITTED - 1, 10, false), new Follower(C, COMMITTED, 10, false));
    assertThat(targets.eligible(status)).containsExactly(C, B);
    targets.setNodeCheck((group, node) -> node.equals(C) ? "is drained" : null);
    assertThat(targets.obstacle(status, C)).isEqualTo("is drained");
    assertThat(targets.eligible(status)).containsExactly(B);
  }
}
