package io.flotilla.node.raft;

import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.RaftServerAsynchronousProtocol;
import org.apache.ratis.server.protocol.RaftServerProtocol;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.statemachine.StateMachineStorage;

/**
 * A fake Ratis replica for {@code InboundRpcQueue} tests: a follower of one leader that records the
 * requests it receives.
 */
final class FakeRatisReplica {
  static final RaftPeerId LEADER = RaftPeerId.valueOf("leader");

  final List<CompletableFuture<AppendEntriesReplyProto>> appends = new ArrayList<>();
  final List<InstallSnapshotRequestProto> chunks = new ArrayList<>();
  final Path stagingDir;
  long term = 5;
  long flushed = -1;
  long committed = -1;
  private long nextIndex;

  /**
   * @param stagingDir the staging directory for snapshot chunks
   */
  FakeRatisReplica(Path stagingDir) {
    this.stagingDir = stagingDir;
  }

  /** One proxy that implements all the Ratis interfaces involved. */
  RaftServer.Division division() {
    return (RaftServer.Division)
        Proxy.newProxyInstance(
            FakeRatisReplica.class.getClassLoader(),
            new Class<?>[] {
              RaftServer.Division.class,
              RaftServerProtocol.class,
              RaftServerAsynchronousProtocol.class,
              DivisionInfo.class,
              RaftLog.class,
              StateMachine.class,
              StateMachineStorage.class
            },
            (self, method, arguments) ->
                switch (method.getName()) {
                  case "getInfo", "getRaftLog", "getStateMachine", "getStateMachineStorage" -> self;
                  case "isFollower", "isAlive" -> true;
                  case "getCurrentTerm" -> term;
                  case "getLeaderId" -> LEADER;
                  case "getFlushIndex" -> flushed;
                  case "getNextIndex" -> nextIndex;
                  case "getLastCommittedIndex" -> committed;
                  case "getTmpDir" -> stagingDir.toFile();
                  case "appendEntriesAsync" -> append((AppendEntriesRequestProto) arguments[0]);
                  case "installSnapshot" -> install((InstallSnapshotRequestProto) arguments[0]);
                  default -> throw new AssertionError("unexpected call: " + method);
                });
  }

  private CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto request) {
    request.getEntriesList().forEach(entry -> nextIndex = entry.getIndex() + 1);
    CompletableFuture<AppendEntriesReplyProto> reply = new CompletableFuture<>();
    appends.add(reply);
    return reply;
  }

  private InstallSnapshotReplyProto install(InstallSnapshotRequestProto chunk) {
    chunks.add(chunk);
    return InstallSnapshotReplyProto.newBuilder()
        .setResult(InstallSnapshotResult.SUCCESS)
        .setRequestIndex(chunk.getSnapshotChunk().getRequestIndex())
        .build();
  }

  /** Simulates that an append's entries are flushed and Ratis completes it. */
  void written(int append, AppendEntriesRequestProto request) {
    flushed = request.getEntries(request.getEntriesCount() - 1).getIndex();
    appends
        .get(append)
        .complete(
            AppendEntriesReplyProto.newBuilder()
                .setResult(AppendResult.SUCCESS)
                .setMatchIndex(flushed)
                .build());
  }
}
