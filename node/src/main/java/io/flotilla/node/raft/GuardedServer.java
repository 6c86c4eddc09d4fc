package io.flotilla.node.raft;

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
 * A Raft server whose replicas take in what Ratis' gRPC brings them through their {@link Intake}.
 *
 * <p>A stream of gRPC answers in order, but a leader whose stream broke begins another, and what
 * comes there knew nothing of what the first had left unanswered. {@link LinkedServerRpc} uses the
 * intakes itself.
 */
final class GuardedServer {
  private static final Intake.Check NOTHING = () -> {};

  private final Intakes intakes;

  private GuardedServer(RaftServer server) {
    this.intakes = new Intakes(server, Intakes.patientThreads());
  }

  /** The server as the transport is to see it. */
  static RaftServer of(RaftServer server) {
    GuardedServer guard = new GuardedServer(server);
    return (RaftServer)
        Proxy.newProxyInstance(
            GuardedServer.class.getClassLoader(),
            new Class<?>[] {RaftServer.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "appendEntriesAsync" ->
                      guard.append((AppendEntriesRequestProto) arguments[0]);
                  case "installSnapshot" ->
                      guard.install((InstallSnapshotRequestProto) arguments[0]);
                  case "requestVote" -> Floor.vote(server, (RequestVoteRequestProto) arguments[0]);
                  default -> RecipientCheck.call(server, method, arguments);
                });
  }

  private CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto request)
      throws IOException {
    Intake intake = intake(request.getServerRequest());
    CompletableFuture<AppendEntriesReplyProto> taken = intake.appendNow(request);
    return taken != null ? taken : intake.appendInTurn(request, NOTHING);
  }

  private InstallSnapshotReplyProto install(InstallSnapshotRequestProto piece) throws IOException {
    return IOUtils.getFromFuture(
        intake(piece.getServerRequest()).install(piece, NOTHING), () -> "a piece of a snapshot");
  }

  private Intake intake(RaftRpcRequestProto header) throws IOException {
    return intakes.of(header.getRaftGroupId().getId());
  }
}
