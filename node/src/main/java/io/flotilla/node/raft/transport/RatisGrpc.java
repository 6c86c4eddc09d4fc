package io.flotilla.node.raft.transport;

import org.apache.ratis.conf.Parameters;
import org.apache.ratis.grpc.GrpcFactory;
import org.apache.ratis.grpc.server.GrpcLogAppender;
import org.apache.ratis.grpc.server.GrpcServices;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;

/**
 * Ratis's gRPC transport, extended to accept only messages addressed to this server ({@link
 * RecipientCheck}), to serialize them ({@link SerializedRaftServer}), and to let idle log appenders
 * sleep.
 *
 * <p>Ratis wakes every follower's appender on each change of any commit index: about four times per
 * entry, only one of which has an entry to send. The other wake-ups find nothing, since the commit
 * index travels with the next entry or heartbeat anyway. On a small host they cause six of the
 * roughly forty context switches per entry on three nodes. Here an appender is woken only if it has
 * something to send. Every event that makes this true is still followed by a wake-up: an appended
 * entry, a follower's response, an error or a requested heartbeat.
 *
 * <p>The class and its constructor are public only because Ratis loads it by the name in its
 * properties.
 */
public final class RatisGrpc implements RpcType {
  /** The name by which Ratis finds this class. */
  @Override
  public String name() {
    return RatisGrpc.class.getName();
  }

  @Override
  public RpcFactory newFactory(Parameters parameters) {
    return new GrpcFactory(parameters) {
      @Override
      public GrpcServices newRaftServerRpc(RaftServer server) {
        return super.newRaftServerRpc(RecipientCheck.wrap(SerializedRaftServer.of(server)));
      }

      @Override
      public LogAppender newLogAppender(
          RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
        BootstrappingMembers.onAppenderCreated(server, leader, follower);
        return new QuietAppender(server, leader, follower);
      }
    };
  }

  private static final class QuietAppender extends GrpcLogAppender {
    QuietAppender(RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
      super(server, leader, follower);
    }

    @Override
    public void notifyLogAppender() {
      if (shouldSendAppendEntries()) {
        super.notifyLogAppender();
      }
    }
  }
}
