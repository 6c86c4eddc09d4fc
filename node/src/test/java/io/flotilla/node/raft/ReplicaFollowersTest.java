package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.List;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.impl.MatchIndexes;
import org.apache.ratis.statemachine.StateMachine;
import org.junit.jupiter.api.Test;

/** Ratis returns a leader's followers and their match indexes in separate calls. */
final class ReplicaFollowersTest {
  /** The first call finds the followers a, b and c, and the second those in {@code order}. */
  private List<Long> ofThreeFollowers(String order, long... matched) {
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
                new Class<?>[] {
                  RaftServer.Division.class,
                  DivisionInfo.class,
                  StateMachine.class,
                  MatchIndexes.class
                },
                (self, method, arguments) ->
                    switch (method.getName()) {
                      case "getFollowerMatchIndices" -> matched;
                      case "getMatchIndex" -> {
                        int position = order.indexOf(arguments[0].toString().charAt(0));
                        yield position < 0 ? -1L : matched[position];
                      }
                      default -> self;
                    });
    return Replica.followers(leader, role.build()).stream()
        .map(GroupStatus.Follower::matched)
        .toList();
  }

  /** A restarted follower would take the higher index for proof that it was rolled back. */
  @Test
  void removalBetweenTheCallsGivesNoFollowerAnothersIndex() {
    assertThat(ofThreeFollowers("abc", 90, 10, 90)).containsExactly(90L, 10L, 90L);
    assertThat(ofThreeFollowers("bc", 10, 90)).containsExactly(-1L, 10L, 90L);
  }

  @Test
  void appenderRestartBetweenTheCallsGivesNoFollowerAnothersIndex() {
    assertThat(ofThreeFollowers("acb", 90, 90, -1)).containsExactly(90L, -1L, 90L);
  }
}
