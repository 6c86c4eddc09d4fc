package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.config.PeerAuthentication;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.testing.TestPorts;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.grpc.RaftServerProtocolServiceGrpc;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Ratis' own gRPC lets a call reach Raft only with the secret; both hooks are ones that a new Ratis
 * may drop.
 */
final class GrpcProofTest {
  /** What {@link RecipientCheck} says of an empty message: it was let in. */
  private static final String LET_IN = "the message is for";

  @TempDir Path directory;

  private static ClusterSecret secret(String... tokens) {
    return new ClusterSecret(List.of(tokens), PeerAuthentication.AUTO);
  }

  private static void expect(int port, ClusterSecret ofCaller, String words) {
    var unused = GrpcProof.install(ofCaller);
    ManagedChannel channel =
        NettyChannelBuilder.forAddress("127.0.0.1", port)
            .proxyDetector(address -> null)
            .usePlaintext()
            .build();
    try {
      assertThatThrownBy(() ->
              RaftServerProtocolServiceGrpc.newBlockingStub(channel)
                  .withDeadlineAfter(1, TimeUnit.MINUTES)
                  .requestVote(RequestVoteRequestProto.getDefaultInstance()))
          .hasMessageContaining(words);
    } finally {
      channel.shutdownNow();
    }
  }

  @Test
  void theSecretIsAcceptedAndThenRequired() throws Exception {
    ClusterSecret ours = secret("ours");
    int port = TestPorts.one();
    RaftHostOptions options =
        RaftHostOptions.of(
            new NodeId("1".repeat(40)),
            "127.0.0.1",
            port,
            directory,
            RaftCluster.quick().withTransport(RaftSettings.Transport.GRPC),
            null);
    RaftHost host =
        RaftHost.open(
            options.withSecret(ours),
            (group, log, loop) -> {
              throw new AssertionError("there is no group");
            },
            (why, cause) -> {});
    try (host) {
      expect(port, secret(), LET_IN);
      ours.reached(2);
      expect(port, secret("ours"), LET_IN);
      expect(port, secret("theirs"), "UNAUTHENTICATED");
      expect(port, secret(), "UNAUTHENTICATED");
      assertThat(ours.refusals()).isEqualTo(2);
    }
  }
}
