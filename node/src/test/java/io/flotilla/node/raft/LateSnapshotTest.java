package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.raft.transport.InboundRpcQueue;
import io.flotilla.statemachine.ids.NodeId;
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
 * An obsolete snapshot chunk, from a deposed leader or delayed by a slow link, carries an outdated
 * configuration.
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
    NodeId leaderNode = cluster.leader(group);
    leader = RaftPeerId.valueOf(leaderNode.hex());
    NodeId node = cluster.others(leaderNode).getFirst();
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

  /** This fails if a Ratis release fixes the bug. */
  @Test
  void ratisAdoptsStaleConfiguration() throws Exception {
    assertThat(((RaftServerProtocol) follower).installSnapshot(chunk(0)).getResult())
        .isEqualTo(InstallSnapshotResult.NOT_LEADER);
    assertThat(follower.getRaftConf().getCurrentPeers()).hasSize(1);
  }

  @Test
  void deposedLeadersChunkChangesNothing() throws Exception {
    assertThat(resultOf(chunk(0))).isEqualTo(InstallSnapshotResult.NOT_LEADER);
    assertThat(follower.getRaftConf().getCurrentPeers()).hasSize(3);
  }

  @Test
  void chunkOfCommittedEntriesChangesNothing() throws Exception {
    assertThat(resultOf(chunk(follower.getInfo().getCurrentTerm())))
        .isEqualTo(InstallSnapshotResult.ALREADY_INSTALLED);
    assertThat(follower.getRaftConf().getCurrentPeers()).hasSize(3);
  }

  private InstallSnapshotResult resultOf(InstallSnapshotRequestProto chunk) {
    return new InboundRpcQueue(follower, Runnable::run).install(chunk, () -> {}).join().getResult();
  }

  /** The first of several chunks of a snapshot at entry 0, when the group had one member. */
  private InstallSnapshotRequestProto chunk(long term) {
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
