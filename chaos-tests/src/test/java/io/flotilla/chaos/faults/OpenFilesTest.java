package io.flotilla.chaos.faults;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.ChildNode;
import io.flotilla.testing.launch.LaunchedCluster;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.NodeByNodeCluster;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Opens more idle connections than a node may have files, at every port on which its process
 * listens. The ports come from the kernel, so a new listener without a limit fails this test.
 */
@Tag("cluster")
@EnabledOnOs(OS.LINUX)
final class OpenFilesTest {
  private static final int MAX_FILES = 1024;

  /** The fields of a line in /proc/net/tcp, and the state of a listener. */
  private static final int ADDRESS = 1;

  private static final int STATE = 3;
  private static final int INODE = 9;
  private static final String LISTEN = "0A";

  @TempDir private Path directory = Path.of("");

  private final List<SocketChannel> idle = new ArrayList<>();

  @AfterEach
  void disconnect() throws IOException {
    for (SocketChannel socket : idle) {
      socket.close();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"links", "grpc"})
  void idleConnectionsLeaveFilesForStorageAndOperators(String transport) throws IOException {
    try (NodeByNodeCluster cluster = new NodeByNodeCluster(directory, 1)) {
      Path process = start(cluster, transport);
      try (RespSocket client = new RespSocket(cluster.port(0, Listener.PLAIN), TestTimeouts.WAIT)) {
        long threads = count(process.resolve("task"));
        int mappings = Files.readAllLines(process.resolve("maps")).size();

        for (int port : listeningPorts(process)) {
          connectIdleClients(port);
        }

        assertThat(count(process.resolve("fd"))).isLessThan(MAX_FILES - 200);
        assertThat(count(process.resolve("task"))).isLessThan(threads + 50);
        assertThat(Files.readAllLines(process.resolve("maps"))).hasSizeLessThan(mappings + 500);
        for (int i = 0; i < 400; i++) { // Fills the journal and several segments.
          assertThat(client.call("SET", "key", "x".repeat(100_000))).isEqualTo("+OK");
        }
        cluster.succeed("snapshot", "--endpoint", cluster.address(0, Listener.ADMIN));
        expectLoweredMaxclients(client, cluster.log(0));
      }
      disconnect();
      await().ignoreExceptions().until(() -> ping(cluster), "+PONG"::equals);
      assertThat(cluster.log(0)).doesNotContain("Too many open files");
    }
  }

  @Test
  void idleKeepAliveConnectionsLeaveRoomForHealthChecks() throws IOException {
    try (NodeByNodeCluster cluster = new NodeByNodeCluster(directory, 1)) {
      start(cluster, "links");
      InetSocketAddress address =
          new InetSocketAddress(InetAddress.getLoopbackAddress(), cluster.port(0, Listener.HTTP));
      for (int i = 0; i < MAX_FILES / 2; i++) {
        SocketChannel channel = SocketChannel.open(address);
        idle.add(channel);
        Socket socket = channel.socket();
        socket.setSoTimeout((int) TestTimeouts.WAIT.toMillis());
        socket.getOutputStream().write("GET /health/live HTTP/1.1\r\n\r\n".getBytes(US_ASCII));

        assertThat(new String(socket.getInputStream().readNBytes(12), US_ASCII))
            .as("the response after %d connections", i)
            .isEqualTo("HTTP/1.1 200");
      }
    }
  }

  private static void expectLoweredMaxclients(RespSocket client, String log) throws IOException {
    client.write("CONFIG", "GET", "maxclients");
    client.flush();
    String lowered = client.readFrame().elements().getLast().text();
    assertThat(log).contains("maxclients has been reduced to " + lowered + " ");
    assertThat(client.call("CONFIG", "SET", "maxclients", "10000"))
        .isEqualTo(
            "-ERR CONFIG SET failed (possibly related to argument 'maxclients') - The operating"
                + " system is not able to handle the specified number of clients, try with "
                + lowered);
    assertThat(client.call("CONFIG", "SET", "maxclients", lowered)).isEqualTo("+OK");
  }

  private static String ping(NodeByNodeCluster cluster) throws IOException {
    try (RespSocket client = new RespSocket(cluster.port(0, Listener.CLIENT), TestTimeouts.WAIT)) {
      return client.call("PING");
    }
  }

  /** Starts a node with all eight ports, and returns its directory in /proc. */
  private static Path start(NodeByNodeCluster cluster, String transport) {
    cluster.setShards(1);
    cluster.setPlainPorts(true);
    cluster.set(LaunchedCluster.STABLE_LEADERS);
    cluster.set(
        Map.of(
            "raft.transport", transport,
            "listen.sentinel", "127.0.0.1:" + TestPorts.one(),
            "listen.replica", "127.0.0.1:" + TestPorts.one()));
    ChildNode node = cluster.node(0);
    node.setCommandPrefix(List.of("sh", "-c", "ulimit -n " + MAX_FILES + "; exec \"$@\"", "sh"));
    node.start(Map.of("FLOTILLA_NODE_OPTS", "-ea -XX:ActiveProcessorCount=2 -Xmx512m"));
    Path process = Path.of("/proc", Long.toString(node.process().pid()));
    cluster.awaitPlainPorts();
    await().until(() -> listeningPorts(process).size() >= 8);
    return process;
  }

  /** Keeps only the sockets that the node keeps, so that the test needs few files itself. */
  private void connectIdleClients(int port) throws IOException {
    for (int i = 0; i < MAX_FILES; i++) {
      SocketChannel socket = SocketChannel.open();
      idle.add(socket);
      socket
          .socket()
          .connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 30_000);
      socket.configureBlocking(false);
    }
    for (SocketChannel socket : List.copyOf(idle)) {
      if (hasEnded(socket)) {
        socket.close();
        idle.remove(socket);
      }
    }
  }

  private static boolean hasEnded(SocketChannel socket) {
    try {
      return socket.read(ByteBuffer.allocate(1024)) < 0;
    } catch (IOException reset) {
      return true;
    }
  }

  private static Set<Integer> listeningPorts(Path process) throws IOException {
    Set<String> files = new HashSet<>();
    for (Path descriptor : list(process.resolve("fd"))) {
      try {
        files.add(Files.readSymbolicLink(descriptor).toString());
      } catch (NoSuchFileException closed) {
        // It was no listener.
      }
    }
    Set<Integer> ports = new TreeSet<>();
    for (Path table : list(process.resolve("net"))) {
      if (table.getFileName().toString().matches("tcp6?")) {
        Files.readAllLines(table).stream()
            .map(line -> line.trim().split("\\s+", -1))
            .filter(row -> row[STATE].equals(LISTEN))
            .filter(row -> files.contains("socket:[" + row[INODE] + "]"))
            .forEach(row -> ports.add(Integer.parseInt(row[ADDRESS].replaceAll(".*:", ""), 16)));
      }
    }
    return ports;
  }

  private static long count(Path directory) throws IOException {
    return list(directory).size();
  }

  private static List<Path> list(Path directory) throws IOException {
    try (Stream<Path> files = Files.list(directory)) {
      return files.toList();
    }
  }
}
