package io.flotilla.node.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.consensus.KnownCommits;
import io.flotilla.node.consensus.LogPosition;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.StateMachine;
import org.junit.jupiter.api.Test;

/** The replica has entries 0 to 4 of term 1 and 5 to 12 of term 3; entry 10 is committed. */
final class LeaderCompletenessTest {
  private final List<Object> conflicts = new ArrayList<>();
  private final LeaderCompleteness check =
      new LeaderCompleteness(
          (RaftServer.Division)
              Proxy.newProxyInstance(
                  getClass().getClassLoader(),
                  new Class<?>[] {
                    RaftServer.Division.class,
                    DivisionInfo.class,
                    RaftLog.class,
                    StateMachine.class,
                    LeaderCompleteness.Source.class,
                    KnownCommits.class
                  },
                  (self, method, arguments) ->
                      switch (method.getName()) {
                        case "getMemberId" ->
                            RaftGroupMemberId.valueOf(
                                RaftPeerId.valueOf("self"), RaftGroupId.emptyGroupId());
                        case "getCurrentTerm" -> 3L;
                        case "getTermIndex" ->
                            TermIndex.valueOf((long) arguments[0] < 5 ? 1 : 3, (long) arguments[0]);
                        case "latest" ->
                            new KnownCommits.Commit(new LogPosition(3, 10), 3, "first");
                        case "onConflict" -> conflicts.add(arguments[0]);
                        default -> self;
                      }));

  private void append(String leader, long leaderTerm, long term, long index) throws IOException {
    AppendEntriesRequestProto.Builder request = AppendEntriesRequestProto.newBuilder();
    request.getServerRequestBuilder().setRequestorId(RaftPeerId.valueOf(leader).toByteString());
    request.setLeaderTerm(leaderTerm).addEntriesBuilder().setTerm(term).setIndex(index);
    check.require(request.build());
  }

  private void install(long term, long index, long configurationIndex) throws IOException {
    InstallSnapshotRequestProto.Builder request = InstallSnapshotRequestProto.newBuilder();
    request
        .setLeaderTerm(4)
        .getSnapshotChunkBuilder()
        .setTermIndex(TermIndex.valueOf(term, index).toProto());
    request.getLastRaftConfigurationLogEntryProtoBuilder().setIndex(configurationIndex);
    check.require(request.build());
  }

  @Test
  void acceptsEverythingThatRaftAllows() throws IOException {
    append("first", 3, 3, 10);
    append("next", 4, 1, 4);
    append("next", 4, 4, 11);
    append("deposed", 2, 2, 5);
    install(3, 7, 11);
    install(4, 100, 11);
    assertThat(conflicts).isEmpty();
  }

  @Test
  void rejectsEachKindOfConflict() {
    assertThatThrownBy(() -> append("next", 4, 4, 10)).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> append("next", 4, 2, 11)).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> append("next", 4, 2, 5)).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> append("second", 3, 3, 10)).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> install(4, 100, 6)).isInstanceOf(IOException.class);
    assertThat(conflicts).hasSize(5);
  }
}
