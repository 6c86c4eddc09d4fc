package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.MembershipException.Reason;
import io.flotilla.node.raft.transport.RaftLinks.Subject;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.server.RaftServer;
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
  private static final byte[] LOG_IS_EMPTY =
      AppendEntriesReplyProto.newBuilder()
          .setResult(AppendResult.INCONSISTENCY)
          .setNextIndex(0)
          .build()
          .toByteArray();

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
  void purgeUnderTheAppenderLeadsToSnapshot() {
    for (int i = 0; i < 60; i++) {
      cluster.write(group, "x".repeat(10_000)); // Fills two segments; the open one is not purged.
    }
    RaftServer.Division division = cluster.division(leader, group);
    AtomicBoolean rewound = new AtomicBoolean();
    AtomicBoolean purged = new AtomicBoolean();
    // A completed reply is processed on the appender's thread. So after its first batch, the
    // appender reads entry 0 again without first checking whether a snapshot is needed.
    cluster.interceptRpcs((subject, request) -> {
      if (subject != Subject.APPEND || purged.get()) {
        return request.get();
      }
      if (rewound.getAndSet(true) && division.getInfo().getFollowerNextIndices()[0] > 0) {
        cluster.host(leader).takeSnapshot(group).join();
        await("a purged log").until(() -> division.getRaftLog().getStartIndex() > 0);
        purged.set(true);
      }
      return CompletableFuture.completedFuture(LOG_IS_EMPTY);
    });

    assertThat(addMember()).succeedsWithin(TestTimeouts.WAIT);

    assertThat(purged).isTrue();
    cluster.awaitApplied(joining, group, cluster.write(group, "after").index());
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
