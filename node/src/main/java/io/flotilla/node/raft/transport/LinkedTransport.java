package io.flotilla.node.raft.transport;

import java.net.InetSocketAddress;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcFactory;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;

/**
 * Flotilla's own Ratis transport, over {@link RaftLinks}.
 *
 * <p>Context switches dominate the cost of an entry. Over gRPC, an append and its response wake the
 * appender thread, a serializing executor and an event loop on the leader, and an event loop and an
 * executor on the follower. Here the appending thread writes the request ({@link LinkedAppender}),
 * the follower's event loop reads and handles it, and the leader's event loop handles the response
 * ({@link LinkedServerRpc}).
 *
 * <p>The class and its constructor are public only because Ratis loads it by the name in its
 * properties.
 */
public final class LinkedTransport implements RpcType {
  private static final String LINKS = "flotilla.links";
  private static final String ADDRESS = "flotilla.address";

  /** Wraps the factory's dependencies in Ratis's parameter object. */
  public static Parameters parameters(RaftLinks links, InetSocketAddress address) {
    Parameters parameters = new Parameters();
    parameters.put(LINKS, links, RaftLinks.class);
    parameters.put(ADDRESS, address, InetSocketAddress.class);
    return parameters;
  }

  /** The name by which Ratis finds this class. */
  @Override
  public String name() {
    return LinkedTransport.class.getName();
  }

  @Override
  public RpcFactory newFactory(Parameters parameters) {
    return new Factory(
        parameters.getNonNull(LINKS, RaftLinks.class),
        parameters.getNonNull(ADDRESS, InetSocketAddress.class));
  }

  private final class Factory implements ServerFactory {
    private final RaftLinks links;
    private final InetSocketAddress address;
    private final Map<RaftPeerId, LinkWindow> windows = new ConcurrentHashMap<>();

    Factory(RaftLinks links, InetSocketAddress address) {
      this.links = links;
      this.address = address;
    }

    @Override
    public RpcType getRpcType() {
      return LinkedTransport.this;
    }

    @Override
    public RaftServerRpc newRaftServerRpc(RaftServer server) {
      return new LinkedServerRpc(LinkedTransport.this, server, links, address);
    }

    @Override
    public LogAppender newLogAppender(
        RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
      BootstrappingMembers.onAppenderCreated(server, leader, follower);
      LinkWindow window =
          windows.computeIfAbsent(follower.getId(), node -> new LinkWindow(System::nanoTime));
      return new LinkedAppender(server, leader, follower, links, window);
    }
  }
}
