package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.SnapshotChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.MetadataProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftGroupIdProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.TermIndexProto;
import org.apache.ratis.server.protocol.RaftServerAsynchronousProtocol;
import org.apache.ratis.server.protocol.RaftServerProtocol;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/**
 * The log of a leader that does not run. A test builds it and delivers parts of it to real
 * replicas, which leaves them in exactly the state that a crash of that leader would.
 */
final class ScriptedLog {
  static final GroupId GROUP = new GroupId(new UUID(0xF107111AL, 0x5C217));

  private final RaftCluster cluster;
  private final NodeId leader;
  private final List<LogEntryProto> entries = new ArrayList<>();
  private long term = 1;
  private long committed = -1;

  ScriptedLog(RaftCluster cluster, NodeId leader) {
    this.cluster = cluster;
    this.leader = leader;
  }

  /** The log of the next term's leader, which has this log up to {@code last}. */
  ScriptedLog successor(long last) {
    ScriptedLog next = new ScriptedLog(cluster, leader);
    next.entries.addAll(entries.subList(0, (int) last + 1));
    next.term = term + 1;
    return next;
  }

  ScriptedLog voters(List<NodeId> voters) {
    return joint(List.of(), voters);
  }

  ScriptedLog joint(List<NodeId> old, List<NodeId> voters) {
    return add(
        LogEntryProto.newBuilder()
            .setConfigurationEntry(
                RaftConfigurationProto.newBuilder()
                    .addAllOldPeers(peers(old))
                    .addAllPeers(peers(voters))));
  }

  /** Adds entries that the state machine ignores. */
  ScriptedLog noOps(int count) {
    for (int i = 0; i < count; i++) {
      add(LogEntryProto.newBuilder().setMetadataEntry(MetadataProto.getDefaultInstance()));
    }
    return this;
  }

  /** Sets the commit index that later deliveries announce. */
  ScriptedLog commit(long index) {
    committed = index;
    return this;
  }

  private ScriptedLog add(LogEntryProto.Builder entry) {
    entries.add(entry.setTerm(term).setIndex(entries.size()).build());
    return this;
  }

  private List<RaftPeerProto> peers(List<NodeId> nodes) {
    return nodes.stream()
        .map(node -> RaftGroupOperations.raftPeer(cluster.peer(node), RaftPeerRole.FOLLOWER))
        .map(peer -> peer.getRaftPeerProto())
        .toList();
  }

  /** Delivers the entries {@code first} to {@code last} and waits until they are flushed. */
  void deliver(NodeId to, long first, long last) {
    requireSuccess(send(to, request(to, first, last)));
    await("the flush")
        .pollDelay(Duration.ZERO)
        .until(() -> cluster.status(to, GROUP).flushed() >= last);
  }

  /**
   * Delivers the entries up to {@code last} with the initializing flag set, as to a replica that is
   * not a member yet.
   */
  void deliverToJoining(NodeId to, long last) {
    requireSuccess(send(to, request(to, 0, last).setInitializing(true)));
  }

  /** Delivers entries without waiting for the replica's disk. */
  CompletableFuture<AppendEntriesReplyProto> send(NodeId to, long first, long last) {
    return send(to, request(to, first, last));
  }

  private CompletableFuture<AppendEntriesReplyProto> send(
      NodeId to, AppendEntriesRequestProto.Builder request) {
    try {
      return ((RaftServerAsynchronousProtocol) cluster.division(to, GROUP))
          .appendEntriesAsync(request.build());
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  private static void requireSuccess(CompletableFuture<AppendEntriesReplyProto> reply) {
    assertThat(reply)
        .succeedsWithin(TestTimeouts.WAIT)
        .extracting(AppendEntriesReplyProto::getResult)
        .isEqualTo(AppendResult.SUCCESS);
  }

  private AppendEntriesRequestProto.Builder request(NodeId to, long first, long last) {
    AppendEntriesRequestProto.Builder request =
        AppendEntriesRequestProto.newBuilder()
            .setServerRequest(header(to))
            .setLeaderTerm(term)
            .setLeaderCommit(Math.min(committed, last))
            .addAllEntries(entries.subList((int) first, (int) last + 1));
    return first == 0 ? request : request.setPreviousLog(position(first - 1));
  }

  /** Installs a snapshot file that ends at entry {@code last}, with the newest configuration. */
  void install(NodeId to, Path snapshot, long last) throws IOException, NoSuchAlgorithmException {
    byte[] bytes = Files.readAllBytes(snapshot);
    InstallSnapshotRequestProto request =
        InstallSnapshotRequestProto.newBuilder()
            .setServerRequest(header(to))
            .setLeaderTerm(term)
            .setLastRaftConfigurationLogEntryProto(
                entries.stream().filter(LogEntryProto::hasConfigurationEntry).toList().getLast())
            .setSnapshotChunk(
                SnapshotChunkProto.newBuilder()
                    .setRequestId("scripted")
                    .setTermIndex(position(last))
                    .setDone(true)
                    .addFileChunks(
                        FileChunkProto.newBuilder()
                            .setFilename("sm/" + snapshot.getFileName())
                            .setFileDigest(
                                ByteString.copyFrom(MessageDigest.getInstance("MD5").digest(bytes)))
                            .setData(ByteString.copyFrom(bytes))
                            .setDone(true)))
            .build();
    assertThat(
            ((RaftServerProtocol) cluster.division(to, GROUP)).installSnapshot(request).getResult())
        .isEqualTo(InstallSnapshotResult.SUCCESS);
    cluster.awaitApplied(to, GROUP, last);
  }

  /** The leader's request for a vote in the next term. */
  RequestVoteRequestProto voteRequest(NodeId to) {
    return RequestVoteRequestProto.newBuilder()
        .setServerRequest(header(to))
        .setCandidateTerm(term + 1)
        .setCandidateLastEntry(position(entries.size() - 1))
        .build();
  }

  private TermIndexProto position(long index) {
    return TermIndexProto.newBuilder()
        .setTerm(entries.get((int) index).getTerm())
        .setIndex(index)
        .build();
  }

  private RaftRpcRequestProto header(NodeId to) {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(ByteString.copyFromUtf8(leader.hex()))
        .setReplyId(ByteString.copyFromUtf8(to.hex()))
        .setRaftGroupId(RaftGroupIdProto.newBuilder().setId(RatisRequests.id(GROUP).toByteString()))
        .build();
  }
}
