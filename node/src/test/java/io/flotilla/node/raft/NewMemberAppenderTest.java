package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.MembershipException.Reason;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A membership change ends even if the new member's appender throws. The leader is the only voter,
 * so every RPC goes to the new member, and no Ratis timeout expires.
 */
@Tag("cluster")
final class NewMemberAppenderTest {
  private RaftCluster cluster;
  private GroupId group;
  private NodeId leader;
  private NodeId joining;

  @BeforeEach
  void startLeaderAndEmptyReplica(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 1, RaftCluster.stable());
    group = cluster.createGroup();
    leader = cluster.leader(group);
    joining = cluster.addNode();
    cluster.start(joining).joinEmpty(group).join();
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  @Test
  void failedAppenderFailsTheChangeAndAllowsAnother() {
    cluster.interceptRpcs((subject, request) -> {
      if (subject == Subject.APPEND) {
        throw new IllegalArgumentException("injected appender failure");
      }
      return request.get();
    });

    assertThat(addMember())
        .failsWithin(TestTimeouts.WAIT)
        .withThrowableThat()
        .havingCause()
        .isInstanceOfSatisfying(
            MembershipException.class,
            e -> assertThat(e.reason()).isEqualTo(Reason.NEW_MEMBER_TOO_SLOW));
    assertThat(cluster.log(leader, group).voters().current()).containsExactly(leader);

    cluster.interceptRpcs((subject, request) -> request.get());
    assertThat(addMember()).succeedsWithin(TestTimeouts.WAIT);
    cluster.awaitApplied(joining, group, cluster.write(group, "after").index());
  }

  private CompletableFuture<Void> addMember() {
    return cluster
        .host(leader)
        .changeMembers(
            group, cluster.voters(List.of(leader)), cluster.voters(List.of(leader, joining)));
  }
}
