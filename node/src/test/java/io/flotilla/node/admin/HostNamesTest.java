package io.flotilla.node.admin;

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

/** Docker Compose makes names with underscores, and a node must not die of its neighbour's. */
final class HostNamesTest {
  @Test
  void onlyWhatGrpcDoesNotTakeIsLookedUpHere() {
    assertThat(HostNames.target(new Endpoint("db-1.example.com", 7300)))
        .isEqualTo("db-1.example.com:7300");
    assertThat(HostNames.target(new Endpoint("::1", 7300))).isEqualTo("[::1]:7300");
    assertThat(HostNames.target(new Endpoint("flotilla_a", 7300)))
        .isEqualTo("host:///flotilla_a:7300");
  }

  @Test
  void aNameThatNobodyKnowsIsAFailureOfTheCallAndNotOfTheNode() {
    ManagedChannel channel =
        NettyChannelBuilder.forTarget(HostNames.target(new Endpoint("no_such_host.invalid", 7300)))
            .usePlaintext()
            .build();
    try {
      assertThatThrownBy(() ->
              AdminGrpc.newBlockingStub(channel)
                  .withDeadlineAfter(TestTimeouts.WAIT.toSeconds(), TimeUnit.SECONDS)
                  .identify(IdentifyRequest.getDefaultInstance()))
          .isInstanceOf(StatusRuntimeException.class)
          .hasMessageContaining("the host no_such_host.invalid is not known");
    } finally {
      channel.shutdownNow();
    }
  }
}
