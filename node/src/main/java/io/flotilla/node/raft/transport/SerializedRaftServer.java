package io.flotilla.node.raft.transport;

import io.flotilla.node.raft.storage.RejoinFence;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.IOUtils;

/**
 * Wraps a Raft server so that RPCs from Ratis's gRPC transport pass through each replica's {@link
 * InboundRpcQueue}.
 *
 * <p>A gRPC stream responds in order, but a leader whose stream breaks opens another, whose
 * requests are not ordered after those still pending on the first. {@link LinkedServerRpc} uses the
 * queues directly.
 */
public final class SerializedRaftServer {
  private static final InboundRpcQueue.Check NO_CHECK = () -> {};

  private final InboundRpcQueues queues;

  private SerializedRaftServer(RaftServer server) {
    this.queues = new InboundRpcQueues(server, InboundRpcQueues.newBlockingExecutor());
  }

  /** Returns the proxy to pass to the transport. */
  public static RaftServer of(RaftServer server) {
    SerializedRaftServer guard = new SerializedRaftServer(server);
    return (RaftServer)
        Proxy.newProxyInstance(
            SerializedRaftServer.class.getClassLoader(),
            new Class<?>[] {RaftServer.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "appendEntriesAsync" ->
                      guard.append((AppendEntriesRequestProto) arguments[0]);
                  case "installSnapshot" ->
                      guard.install((InstallSnapshotRequestProto) arguments[0]);
                  case "requestVote" ->
                      RejoinFence.vote(server, (RequestVoteRequestProto) arguments[0]);
                  default -> RecipientCheck.call(server, method, arguments);
                });
  }

  private CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto request)
      throws IOException {
    InboundRpcQueue queue = queue(request.getServerRequest());
    CompletableFuture<AppendEntriesReplyProto> response = queue.tryAppend(request);
    return response != null ? response : queue.enqueueAppend(request, NO_CHECK);
  }

  private InstallSnapshotReplyProto install(InstallSnapshotRequestProto chunk) throws IOException {
    return IOUtils.getFromFuture(
        queue(chunk.getServerRequest()).install(chunk, NO_CHECK), () -> "snapshot chunk");
  }

  private InboundRpcQueue queue(RaftRpcRequestProto header) throws IOException {
    return queues.of(header.getRaftGroupId().getId());
  }
}
