package io.flotilla.node.metrics;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpExchange;
import io.flotilla.node.descriptors.DescriptorPlan;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Health checks are answered, whatever the other HTTP clients do. */
final class HttpEndpointTest {
  private final InetSocketAddress address =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), TestPorts.one());
  private final Semaphore scrapes = new Semaphore(0);
  private final List<Socket> sockets = new ArrayList<>();
  private final HttpEndpoint endpoint;

  HttpEndpointTest() throws IOException {
    endpoint = new HttpEndpoint(address, request -> scrape(), () -> "", HttpExchange::close, null);
  }

  private String scrape() {
    scrapes.acquireUninterruptibly();
    return "";
  }

  @AfterEach
  void close() throws IOException {
    scrapes.release(sockets.size());
    endpoint.close();
    for (Socket each : sockets) {
      each.close();
    }
  }

  private Socket send(String text) throws IOException {
    Socket socket = new Socket(address.getAddress(), address.getPort());
    sockets.add(socket);
    socket.setSoTimeout((int) TestTimeouts.WAIT.toMillis());
    socket.getOutputStream().write(text.getBytes(US_ASCII));
    return socket;
  }

  private Socket get(String path) throws IOException {
    return send("GET " + path + " HTTP/1.1\r\n\r\n");
  }

  private static String status(Socket socket) throws IOException {
    return new String(socket.getInputStream().readNBytes(12), US_ASCII);
  }

  @Test
  void excessScrapesAreRefusedAndDelayNoHealthCheck() throws IOException {
    for (int i = 0; i < HttpEndpoint.MAX_QUEUED_SCRAPES + 2; i++) {
      get("/metrics");
    }
    Socket refused = await().until(() -> answered(), answered -> !answered.isEmpty()).getFirst();

    assertThat(status(refused)).endsWith("503");
    assertThat(status(get("/health/live"))).endsWith("200");
    assertThat(scrapes.getQueueLength()).isLessThanOrEqualTo(1);
  }

  private List<Socket> answered() throws IOException {
    List<Socket> answered = new ArrayList<>();
    for (Socket each : sockets) {
      if (each.getInputStream().available() > 0) {
        answered.add(each);
      }
    }
    return answered;
  }

  @Test
  void fewOpenFilesStillAllowMoreConnectionsThanThreads() {
    assertThat(new DescriptorPlan(1024, 10_000, 9, 3, 4).httpSockets())
        .isGreaterThan(HttpThreads.MAX_RUNNING);
  }

  @Test
  void unfinishedRequestsYieldTheirThreads() throws IOException {
    for (int i = 0; i < HttpThreads.MAX_RUNNING; i++) {
      send("GET /hea");
    }
    await()
        .ignoreException(SocketTimeoutException.class)
        .untilAsserted(() -> {
          Socket probe = get("/health/live");
          probe.setSoTimeout(1_000);
          assertThat(status(probe)).endsWith("200");
        });
  }
}
