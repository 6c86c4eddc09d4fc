package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.statemachine.StateMachine;
import org.junit.jupiter.api.Test;

/** Ratis returns a leader's followers and their match indexes in separate calls. */
final class ReplicaFollowersTest {
  private List<Long> ofThreeFollowers(long... matched) {
    RoleInfoProto.Builder role = RoleInfoProto.newBuilder();
    for (String id : List.of("a", "b", "c")) {
      role.getLeaderInfoBuilder()
          .addFollowerInfoBuilder()
          .getIdBuilder()
          .setId(RaftPeerId.valueOf(id.repeat(40)).toByteString());
    }
    RaftServer.Division leader =
        (RaftServer.Division)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {RaftServer.Division.class, DivisionInfo.class, StateMachine.class},
                (self, method, arguments) ->
                    method.getName().equals("getFollowerMatchIndices") ? matched : self);
    return Replica.followers(leader, role.build()).stream()
        .map(GroupStatus.Follower::matched)
        .toList();
  }

  /** A restarted follower would take the higher index for proof that it was rolled back. */
  @Test
  void removalBetweenTheCallsGivesNoFollowerAnothersIndex() {
    assertThat(ofThreeFollowers(90, 10, 90)).containsExactly(90L, 10L, 90L);
    assertThat(ofThreeFollowers(10, 90)).containsOnly(-1L);
  }
}
