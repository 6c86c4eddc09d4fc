package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.proposal.GroupId;
import io.flotilla.statemachine.metadata.NodeId;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.RaftServerProtocol;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A piece of a snapshot that arrives when nobody needs it any more, from a leader that was deposed
 * or over a link that was slow: the members that stand in it are those of its time.
 */
@Tag("cluster")
class LateSnapshotTest {
  private RaftCluster cluster;
  private RaftServer.Division follower;
  private RaftPeerId leader;

  @BeforeEach
  void start(@TempDir Path dir) throws IOException {
    cluster = RaftCluster.ofJournals(dir, 3, RaftCluster.stable());
    GroupId group = cluster.createGroup();
    long last = cluster.write(group, "before").index();
    NodeId leads = cluster.leader(group);
    leader = RaftPeerId.valueOf(leads.hex());
    NodeId node = cluster.others(leads).getFirst();
    cluster.awaitApplied(node, group, last);
    follower =
        Objects.requireNonNull(
            cluster.host(node).replicas().stream()
                .filter(replica -> replica.group().equals(group))
                .findFirst()
                .orElseThrow()
                .division());
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  /** Should a release of Ratis mend it, this fails. */
  @Test
  void ratisTakesItsMembersForTheNewest() throws Exception {
    assertThat(((RaftServerProtocol) follower).installSnapshot(piece(0)).getResult())
        .isEqualTo(InstallSnapshotResult.NOT_LEADER);
    assertThat(follower.getRaftConf().getCurrentPeers()).hasSize(1);
  }

  @Test
  void aDeposedLeadersPieceChangesNothing() throws Exception {
    assertThat(answerTo(piece(0))).isEqualTo(InstallSnapshotResult.NOT_LEADER);
    assertThat(follower.getRaftConf().getCurrentPeers()).hasSize(3);
  }

  @Test
  void aPieceOfWhatIsCommittedHereChangesNothing() throws Exception {
    assertThat(answerTo(piece(follower.getInfo().getCurrentTerm())))
        .isEqualTo(InstallSnapshotResult.ALREADY_INSTALLED);
    assertThat(follower.getRaftConf().getCurrentPeers()).hasSize(3);
  }

  private InstallSnapshotResult answerTo(InstallSnapshotRequestProto piece) {
    return new Intake(follower, Runnable::run).install(piece, () -> {}).join().getResult();
  }

  /** The first of several, of a snapshot at entry 0, when the group had one member. */
  private InstallSnapshotRequestProto piece(long term) {
    RaftGroupId group = follower.getMemberId().getGroupId();
    return InstallSnapshotRequestProto.newBuilder()
        .setServerRequest(
            RaftRpcRequestProto.newBuilder()
                .setRequestorId(leader.toByteString())
                .setReplyId(follower.getId().toByteString())
                .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(group.toByteString())))
        .setLeaderTerm(term)
        .setSnapshotChunk(
            SnapshotChunkProto.newBuilder()
                .setRequestId("late")
                .setTermIndex(TermIndexProto.newBuilder().setTerm(0).setIndex(0)))
        .setLastRaftConfigurationLogEntryProto(
            LogEntryProto.newBuilder()
                .setConfigurationEntry(
                    RaftConfigurationProto.newBuilder()
                        .addPeers(follower.getRaftConf().getPeer(leader).getRaftPeerProto())))
        .build();
  }
}
