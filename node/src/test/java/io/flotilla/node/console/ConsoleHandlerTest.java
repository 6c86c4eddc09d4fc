package io.flotilla.node.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpHandler;
import io.flotilla.node.config.PeerAuthentication;
import io.flotilla.node.metrics.HttpEndpoint;
import io.flotilla.node.rpc.AdminException;
import io.flotilla.node.tls.ClusterSecret;
import io.flotilla.testing.TestPorts;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the console's HTTP interface on a real port, with raw requests. */
final class ConsoleHandlerTest {
  private static final String LOCAL = "Host: localhost:46379";
  private static final String TOKEN = "Authorization: Bearer first";

  private final FakeSource source = new FakeSource();
  private final ClusterSecret secret =
      new ClusterSecret(List.of("first", "second"), PeerAuthentication.AUTO);
  private final List<AutoCloseable> resources = new ArrayList<>();
  private int port;

  ConsoleHandlerTest() throws IOException {
    listen(secret);
  }

  private void listen(ClusterSecret required) throws IOException {
    AllowedHosts hosts = new AllowedHosts(List.of("N1.example.com"));
    listen(new ConsoleHandler(hosts, required, source, new StateFeed(source)));
  }

  private void listen(HttpHandler console) throws IOException {
    port = TestPorts.one();
    resources.add(
        new HttpEndpoint(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
            request -> "a_metric 1\n",
            () -> "",
            console,
            null));
  }

  @AfterEach
  void close() throws Exception {
    for (AutoCloseable resource : resources) {
      resource.close();
    }
  }

  private Socket send(String request, String... headers) throws IOException {
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
    resources.add(socket);
    String text =
        request + " HTTP/1.1\r\nConnection: close\r\n" + String.join("\r\n", headers) + "\r\n\r\n";
    socket.getOutputStream().write(text.getBytes(StandardCharsets.UTF_8));
    return socket;
  }

  private String call(String request, String... headers) throws IOException {
    return new String(
        send(request, headers).getInputStream().readAllBytes(), StandardCharsets.UTF_8);
  }

  @Test
  void pageAndEveryFileThatItNamesNeedNoToken() throws IOException {
    String page = call("GET /", LOCAL);
    assertThat(page)
        .startsWith("HTTP/1.1 200")
        .contains("default-src 'none'", "frame-ancestors 'none'", "nosniff")
        .doesNotContain("unsafe-", "http://", "https://");
    List<String> files =
        Pattern.compile("console/[\\w.]+").matcher(page).results().map(r -> r.group()).toList();
    assertThat(files).contains("console/uplot.js", "console/main.js");
    for (String file : files) {
      assertThat(call("GET /" + file, LOCAL)).as(file).startsWith("HTTP/1.1 200");
    }
    assertThat(call("HEAD /", LOCAL)).startsWith("HTTP/1.1 200").endsWith("\r\n\r\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {"/console/state", "/console/history"})
  void dataRequiresEitherToken(String path) throws IOException {
    assertThat(call("GET " + path, LOCAL)).startsWith("HTTP/1.1 401").contains("is missing");
    assertThat(secret.rejections()).isZero();
    assertThat(call("GET " + path, LOCAL, TOKEN + "x"))
        .startsWith("HTTP/1.1 401")
        .contains("is wrong");
    assertThat(secret.rejections()).isOne();
    assertThat(source.queries).hasValue(0);
    assertThat(call("GET " + path, LOCAL, TOKEN)).startsWith("HTTP/1.1 200");
    assertThat(call("GET " + path, LOCAL, "Authorization: Bearer second"))
        .startsWith("HTTP/1.1 200");
  }

  /** The JDK's server forgets a broken connection only if the handler throws. */
  @Test
  void failureToFinishAResponseReachesTheServer() throws IOException {
    ConsoleHandler console =
        new ConsoleHandler(new AllowedHosts(List.of()), secret, source, new StateFeed(source));
    AtomicBoolean hasThrown = new AtomicBoolean();
    listen(exchange -> {
      exchange.setStreams(
          null,
          new FilterOutputStream(exchange.getResponseBody()) {
            @Override
            public void flush() throws IOException {
              throw new IOException("Connection reset");
            }
          });
      try {
        console.handle(exchange);
      } catch (IOException e) {
        hasThrown.set(true);
        throw e;
      }
    });

    send("GET /missing", LOCAL);

    await().untilTrue(hasThrown);
  }

  @Test
  void clusterWithoutATokenRequiresNone() throws IOException {
    listen(ClusterSecret.NONE);
    assertThat(call("GET /console/history?seconds=12", LOCAL))
        .endsWith("{\"now_millis\":12,\"nodes\":[],\"workload\":null}");
  }

  @ParameterizedTest
  @ValueSource(strings = {"localhost", "10.0.0.7:80", "[::1]:46379", "n1.EXAMPLE.com.:8443"})
  void ownNamesAndAddressesAreAllowed(String host) throws IOException {
    assertThat(call("GET /", "Host: " + host)).startsWith("HTTP/1.1 200");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Host: other.example.com",
        "Host: 127.0.0.1.example.com",
        "Host: localhost.example.com:80",
        "Host: localhost:80@example.com",
        "Host: [example.com]",
        "Host:",
        "Accept: */*"
      })
  void otherHostsGetOnlyMetricsAndHealth(String header) throws IOException {
    assertThat(call("GET /", header)).startsWith("HTTP/1.1 403").contains("console.hosts");
    assertThat(call("GET /console/state", header, TOKEN)).startsWith("HTTP/1.1 403");
    assertThat(call("GET /metrics", header)).endsWith("a_metric 1\n");
    assertThat(call("GET /health/ready", header)).endsWith("ready\n");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/missing",
        "/console/missing.js",
        "/console/Response.class",
        "/console/../../../../logback.xml",
        "/console/%2e%2e/main.js"
      })
  void otherPathsAreNotFound(String path) throws IOException {
    assertThat(call("GET " + path, LOCAL, TOKEN)).startsWith("HTTP/1.1 404");
  }

  @ParameterizedTest
  @ValueSource(strings = {"seen=-1", "seen=", "seen=99999999999", "seconds=1"})
  void badQueryIsRejected(String query) throws IOException {
    assertThat(call("GET /console/state?" + query, LOCAL, TOKEN)).startsWith("HTTP/1.1 400");
  }

  @Test
  void onlyReadsAreAllowed() throws IOException {
    assertThat(call("POST /console/state", LOCAL, TOKEN)).startsWith("HTTP/1.1 405");
  }

  @Test
  void nodeWithoutAClusterSaysWhy() throws IOException {
    source.hook =
        () -> {
          throw new AdminException(
              AdminException.Kind.FAILED_PRECONDITION, "unformed", "waiting for n2");
        };
    assertThat(call("GET /console/state", LOCAL, TOKEN))
        .startsWith("HTTP/1.1 503")
        .endsWith("waiting for n2\n");
  }

  /** The requests are still waiting when the endpoint closes, which must not wait for them. */
  @Test
  void waitingRequestsAreBounded() throws IOException {
    source.hook = new CountDownLatch(1)::await;
    for (int i = 0; i < ConsoleHandler.MAX_DATA_REQUESTS; i++) {
      Socket unused = send("GET /console/history", LOCAL, TOKEN);
    }
    await().until(() -> source.queries.get() == ConsoleHandler.MAX_DATA_REQUESTS);
    assertThat(call("GET /console/state", LOCAL, TOKEN)).startsWith("HTTP/1.1 503");
    assertThat(call("GET /health/live", LOCAL)).startsWith("HTTP/1.1 200");
  }
}
