package io.flotilla.node.raft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.config.PeerAuthentication;
import io.flotilla.node.raft.transport.GrpcAuthentication;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.statemachine.ids.NodeId;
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
 * Over Ratis's gRPC, only calls with the secret reach Raft. A Ratis upgrade may remove either of
 * the two hooks used.
 */
final class GrpcAuthenticationTest {
  /**
   * The {@code RecipientCheck} error for an empty message, which shows that the call passed
   * authentication.
   */
  private static final String ADMITTED = "the message is for";

  @TempDir Path directory;

  private static ClusterSecret secret(String... tokens) {
    return new ClusterSecret(List.of(tokens), PeerAuthentication.AUTO);
  }

  private static void expect(int port, ClusterSecret callerSecret, String message) {
    var unused = GrpcAuthentication.install(callerSecret);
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
          .hasMessageContaining(message);
    } finally {
      channel.shutdownNow();
    }
  }

  @Test
  void secretIsFirstOptionalThenRequired() throws Exception {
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
            (reason, cause) -> {});
    try (host) {
      expect(port, secret(), ADMITTED);
      ours.onFeatureLevel(2);
      expect(port, secret("ours"), ADMITTED);
      expect(port, secret("theirs"), "UNAUTHENTICATED");
      expect(port, secret(), "UNAUTHENTICATED");
      assertThat(ours.rejections()).isEqualTo(2);
    }
  }
}
