package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** A group's preferred leader campaigns before any other replica. */
final class StartupElectionTimeoutsTest {
  private static final NodeId SELF = new NodeId("a".repeat(40));
  private static final NodeId OTHER = new NodeId("b".repeat(40));
  private static final GroupId OWN = new GroupId(new UUID(1, 2));
  private static final GroupId OTHERS = new GroupId(new UUID(3, 4));

  private final RaftSettings settings = RaftSettings.defaults();
  private final StartupElectionTimeouts elections =
      new StartupElectionTimeouts(settings, SELF, Map.of(OWN, SELF, OTHERS, OTHER), false);

  @Test
  void preferredLeaderCampaignsFirst() {
    assertThat(elections.timeout(OWN).orElseThrow())
        .isPositive()
        .isLessThan(settings.firstElectionTimeoutMin());
    assertThat(elections.timeout(OTHERS).orElseThrow())
        .isGreaterThanOrEqualTo(settings.electionTimeoutMax());
  }

  @Test
  void groupWithoutPreferredLeaderUsesConfiguredTimeout() {
    assertThat(elections.timeout(new GroupId(new UUID(5, 6)))).isEmpty();
  }
}
