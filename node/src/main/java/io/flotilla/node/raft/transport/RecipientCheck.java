package io.flotilla.node.raft.transport;

import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.ReadIndexRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;

/**
 * Wraps a Raft server so that it accepts only messages addressed to its own id.
 *
 * <p>Ratis locates a member by address and checks a message's group, but not its recipient. Suppose
 * a node loses its disk, returns at the same address with a new id, and opens an empty replica to
 * be added. The group still counts the old id, whose messages arrive here. The empty replica would
 * vote and acknowledge on behalf of the lost one, and an entry that depended on the lost replica
 * could be overwritten. (Observed: the leader's appender for the old id received responses from the
 * new one, which started an election before it was a member.) Messages for another id therefore
 * fail, and the lost member stays unreachable.
 *
 * <p>This sits between Ratis's gRPC and the server; {@link RaftLinks} do not need it, because their
 * handshake names the expected node. It is a dynamic proxy because only six of the roughly forty
 * methods of Ratis's interface matter; the overhead is a few nanoseconds per call.
 */
final class RecipientCheck {
  private RecipientCheck() {}

  /** Returns the proxy to pass to the transport. */
  static RaftServer wrap(RaftServer server) {
    return (RaftServer)
        Proxy.newProxyInstance(
            RecipientCheck.class.getClassLoader(),
            new Class<?>[] {RaftServer.class},
            (proxy, method, arguments) -> {
              RaftRpcRequestProto message =
                  arguments != null && arguments.length == 1 ? envelope(arguments[0]) : null;
              // The server creates its transport before it knows its own id, so get the id on each
              // call.
              if (message != null && !message.getReplyId().equals(server.getId().toByteString())) {
                throw new IOException(
                    "this is node "
                        + server.getId()
                        + ", and the message is for "
                        + message.getReplyId().toStringUtf8());
              }
              return call(server, method, arguments);
            });
  }

  /** Invokes the method on the server, unwrapping its exception. */
  static @Nullable Object call(RaftServer server, Method method, @Nullable Object[] arguments)
      throws Throwable {
    try {
      return method.invoke(server, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause() == null ? e : e.getCause();
    }
  }

  /** The header with sender and recipient; null unless the argument is an RPC between members. */
  private static @Nullable RaftRpcRequestProto envelope(@Nullable Object argument) {
    return switch (argument) {
      case AppendEntriesRequestProto m -> m.getServerRequest();
      case RequestVoteRequestProto m -> m.getServerRequest();
      case InstallSnapshotRequestProto m -> m.getServerRequest();
      case StartLeaderElectionRequestProto m -> m.getServerRequest();
      case ReadIndexRequestProto m -> m.getServerRequest();
      case null, default -> null;
    };
  }
}
