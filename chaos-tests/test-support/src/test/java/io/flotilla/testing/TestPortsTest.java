package io.flotilla.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A reserved port stays available to its owner and is never allocated again. */
final class TestPortsTest {
  @Test
  void ownerCanBindReservedPortRepeatedly() throws IOException {
    int port = TestPorts.one();
    for (int start = 0; start < 2; start++) {
      try (ServerSocket server = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
        assertThat(server.getLocalPort()).isEqualTo(port);
      }
    }
  }

  @Test
  void clustersNeverOverlap() {
    // More first ports than the distance between two listeners of a node.
    IntStream ports =
        IntStream.range(0, 30)
            .map(cluster -> TestPorts.cluster(5))
            .flatMap(first -> IntStream.range(0, 25).map(i -> first + i / 5 * 100 + i % 5));

    assertThat(ports).hasSize(750).doesNotHaveDuplicates().allMatch(port -> port < 32_768);
  }

  @Test
  void anotherJvmCannotReserveUnboundPort() throws Exception {
    int port = TestPorts.one();

    assertThat(ChildJvm.run(Reserve.class, "-Dport=" + port)).isEqualTo(new ChildJvm(0, "false"));
  }

  @Test
  void portOfAnotherServerIsNotReserved() throws IOException {
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      assertThat(TestPorts.reserve(server.getLocalPort())).isFalse();
    }
  }

  static final class Reserve {
    private Reserve() {}

    public static void main(String[] arguments) {
      System.out.println(TestPorts.reserve(Integer.getInteger("port")));
    }
  }
}
