package io.flotilla.node.admin;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.tls.PortTls;
import io.flotilla.proto.metadata.Endpoint;
import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.CutRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A backup by cron must end, also where a node freezes while its cut is read. */
final class CutLinksTest {
  @Test
  @Timeout(60)
  void aNodeThatSaysNothingEndsTheCall() throws IOException {
    try (ServerSocket frozen = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        ExecutorService calls = Executors.newVirtualThreadPerTaskExecutor();
        GrpcLinks links = new GrpcLinks("", calls, PortTls.PLAIN)) {
      Node node =
          Node.newBuilder()
              .setName("n2")
              .setAdmin(Endpoint.newBuilder().setHost("127.0.0.1").setPort(frozen.getLocalPort()))
              .build();
      CutLinks cuts = new CutLinks(links, Duration.ofMillis(50));

      assertThatThrownBy(() -> cuts.count(node, CutRequest.getDefaultInstance(), count -> {}))
          .hasMessage("node n2 has fallen silent");
    }
  }
}
