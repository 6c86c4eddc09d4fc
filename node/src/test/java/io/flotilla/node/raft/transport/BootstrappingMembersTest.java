package io.flotilla.node.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.Set;
import org.apache.ratis.proto.RaftProtos.LeaderInfoProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.proto.RaftProtos.RoleInfoProto;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.junit.jupiter.api.Test;

/**
 * While a leader considers a member to be bootstrapping, its group can neither change membership
 * nor transfer leadership. A member that has left must not count, because Ratis may keep its
 * appender.
 */
final class BootstrappingMembersTest {
  private static final RaftPeerId OTHER = RaftPeerId.valueOf("other");
  private static final LeaderState LEADER = fake(LeaderState.class);

  private final BootstrappingMembers members = new BootstrappingMembers();
  private Set<RaftPeerId> group = Set.of();

  @Test
  void nonMemberWithAppenderIsBootstrapping() {
    members.add(LEADER, follower(), false);
    assertThat(members.hasBootstrapping(division())).isTrue();
    group = Set.of(OTHER);
    assertThat(members.hasBootstrapping(division())).isFalse();
  }

  @Test
  void formerMemberIsNotBootstrappingAndMayRejoin() {
    group = Set.of(OTHER);
    members.add(LEADER, follower(), true);
    group = Set.of();
    assertThat(members.hasBootstrapping(division())).isFalse();
    members.add(LEADER, follower(), false);
    assertThat(members.hasBootstrapping(division())).isTrue();
  }

  private static FollowerInfo follower() {
    return fake(FollowerInfo.class);
  }

  /** A leader with an appender for the other node. */
  private RaftServer.Division division() {
    return (RaftServer.Division)
        Proxy.newProxyInstance(
            BootstrappingMembersTest.class.getClassLoader(),
            new Class<?>[] {RaftServer.Division.class, DivisionInfo.class, RaftConfiguration.class},
            (self, method, arguments) ->
                switch (method.getName()) {
                  case "getInfo", "getRaftConf" -> self;
                  case "getRoleInfoProto" -> role();
                  case "getPeer" ->
                      group.contains((RaftPeerId) arguments[0])
                          ? RaftPeer.newBuilder().setId(OTHER).build()
                          : null;
                  default -> throw new AssertionError("unexpected call: " + method);
                });
  }

  private static RoleInfoProto role() {
    return RoleInfoProto.newBuilder()
        .setLeaderInfo(
            LeaderInfoProto.newBuilder()
                .addFollowerInfo(
                    ServerRpcProto.newBuilder()
                        .setId(RaftPeerProto.newBuilder().setId(OTHER.toByteString()))))
        .build();
  }

  private static <T> T fake(Class<T> type) {
    return type.cast(
        Proxy.newProxyInstance(
            BootstrappingMembersTest.class.getClassLoader(),
            new Class<?>[] {type},
            (self, method, arguments) -> {
              if (method.getName().equals("getId")) {
                return OTHER;
              }
              throw new AssertionError("unexpected call: " + method);
            }));
  }
}
