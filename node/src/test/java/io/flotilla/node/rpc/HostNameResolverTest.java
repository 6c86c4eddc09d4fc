package io.flotilla.node.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.testing.TestTimeouts;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/**
 * Docker Compose generates host names with underscores, and a peer with such a name must not crash
 * a node.
 */
final class HostNameResolverTest {
  @Test
  void resolvesOnlyNamesThatGrpcRejects() {
    assertThat(HostNameResolver.target(new Endpoint("db-1.example.com", 7300)))
        .isEqualTo("db-1.example.com:7300");
    assertThat(HostNameResolver.target(new Endpoint("::1", 7300))).isEqualTo("[::1]:7300");
    assertThat(HostNameResolver.target(new Endpoint("flotilla_a", 7300)))
        .isEqualTo("host:///flotilla_a:7300");
  }

  @Test
  void unknownHostFailsOnlyTheCall() {
    ManagedChannel channel =
        NettyChannelBuilder.forTarget(
                HostNameResolver.target(new Endpoint("no_such_host.invalid", 7300)))
            .usePlaintext()
            .build();
    try {
      assertThatThrownBy(() ->
              AdminGrpc.newBlockingStub(channel)
                  .withDeadlineAfter(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS)
                  .identify(IdentifyRequest.getDefaultInstance()))
          .isInstanceOf(StatusRuntimeException.class)
          .hasMessageContaining("unknown host no_such_host.invalid");
    } finally {
      channel.shutdownNow();
    }
  }
}
