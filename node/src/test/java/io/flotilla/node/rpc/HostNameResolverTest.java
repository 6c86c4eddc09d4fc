package io.flotilla.node.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.metadata.ClusterView.Endpoint;
import io.flotilla.node.metadata.HostAddresses;
import io.flotilla.proto.admin.AdminGrpc;
import io.flotilla.proto.admin.IdentifyRequest;
import io.flotilla.testing.TestTimeouts;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import java.net.UnknownHostException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Docker Compose generates host names with underscores, and a peer with such a name must not crash
 * a node.
 */
final class HostNameResolverTest {
  @ParameterizedTest
  @CsvSource({"db-1.example.com, db-1.example.com:7300", "::1, [::1]:7300", "flotilla_a, flotilla"})
  void authorityIsTheEndpointUnlessGrpcRejectsIt(String host, String authority) {
    ManagedChannel channel = channelTo(host);
    try {
      assertThat(channel.authority()).isEqualTo(authority);
    } finally {
      channel.shutdownNow();
    }
  }

  private static ManagedChannel channelTo(String host) {
    HostAddresses none =
        new HostAddresses(name -> {
          throw new UnknownHostException(name);
        });
    return HostNameResolver.channelTo(new Endpoint(host, 7300), none).usePlaintext().build();
  }

  @Test
  void unknownHostFailsOnlyTheCall() {
    ManagedChannel channel = channelTo("no_such_host.invalid");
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
