package io.flotilla.node.rpc;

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

/** A scheduled backup must terminate even if a node freezes while its snapshot is being read. */
final class BackupRpcClientTest {
  @Test
  @Timeout(60)
  void unresponsiveNodeFailsCall() throws IOException {
    try (ServerSocket frozen = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        ExecutorService executor = Executors.newVirtualThreadPerTaskExecutor();
        GrpcNodeClient nodeClient = new GrpcNodeClient("", executor, PortTls.PLAIN)) {
      Node node =
          Node.newBuilder()
              .setName("n2")
              .setAdmin(Endpoint.newBuilder().setHost("127.0.0.1").setPort(frozen.getLocalPort()))
              .build();
      BackupRpcClient backupClient = new BackupRpcClient(nodeClient, Duration.ofMillis(50));

      assertThatThrownBy(
              () -> backupClient.count(node, CutRequest.getDefaultInstance(), count -> {}))
          .hasMessage("node n2 stopped responding");
    }
  }
}
