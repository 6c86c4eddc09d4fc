package io.flotilla.node.archive.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.sun.net.httpserver.HttpServer;
import io.flotilla.proto.text.ArchiveUrl;
import io.flotilla.testing.TestPorts;
import io.flotilla.testing.TestTimeouts;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProviderChain;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.auth.credentials.SystemPropertyCredentialsProvider;

/** The failures that SeaweedFS does not produce, from servers in this JVM. */
final class S3FailureTest {
  private static final String ACCESS_KEY = "TESTACCESSKEY";
  private static final AwsCredentialsProvider CREDENTIALS =
      StaticCredentialsProvider.create(AwsBasicCredentials.create(ACCESS_KEY, "secret"));

  @BeforeAll
  static void disableInstanceMetadata() {
    System.setProperty("aws.disableEc2Metadata", "true");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          301 | PermanentRedirect            | put region=eu-west-1 in the URL
          400 | AuthorizationHeaderMalformed | put region=eu-west-1 in the URL
          400 | ExpiredToken                 | the session token is invalid or has expired
          403 | AccessDenied                 | s3:ListBucket
          403 | SecondLevelDomainForbidden   | put addressing=virtual in the URL
          403 | PathStyleDomainForbidden     | put addressing=virtual in the URL
          400 | KMS.DisabledException        | the KMS key cannot be used
          507 | Other                        | the store is full (HTTP 507 Other)
          404 | ''                           | does not seem to be an S3 service
          200 | ''                           | the response is not an S3 listing
          """)
  void replyIsExplainedAndNotQuoted(int status, String code, String problem) throws IOException {
    String error = "<Error><Code>" + code + "</Code><Message>" + ACCESS_KEY + "</Message></Error>";
    byte[] body = (code.isEmpty() ? "<html></html>" : error).getBytes(UTF_8);
    HttpServer server =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          exchange.getResponseHeaders().add("x-amz-bucket-region", "eu-west-1");
          exchange.sendResponseHeaders(status, body.length);
          exchange.getResponseBody().write(body);
          exchange.close();
        });
    server.start();
    try (ArchiveStore store = open(server.getAddress().getPort(), CREDENTIALS)) {
      assertThatIOException()
          .isThrownBy(() -> store.list("c/"))
          .withMessageContaining(problem)
          .withMessageNotContaining(ACCESS_KEY)
          .withNoCause();
    } finally {
      server.stop(0);
    }
  }

  @Test
  void unreachableEndpointIsNamed() {
    int port = TestPorts.one();
    try (ArchiveStore store = open(port, CREDENTIALS)) {
      assertThatIOException()
          .isThrownBy(() -> store.get("c/a"))
          .withMessageContainingAll("127.0.0.1:" + port, "unreachable: Connection refused");
    }
  }

  @Test
  void absenceOfCredentialsIsNamed() {
    AwsCredentialsProvider none =
        new S3Credentials(
            AwsCredentialsProviderChain.of(SystemPropertyCredentialsProvider.create()), List.of());
    try (ArchiveStore store = open(TestPorts.one(), none)) {
      assertThatIOException()
          .isThrownBy(() -> store.get("c/a"))
          .withMessageContaining("no credentials were found");
    }
  }

  @Test
  void uploadToAStoreThatStoppedReadingEndsAndClosesItsConnection() throws Exception {
    byte[] content = new byte[32 << 20];
    S3Store.Limits limits = new S3Store.Limits(Duration.ofSeconds(2), Long.MAX_VALUE, 1000);
    BlockingQueue<Socket> connections = new LinkedBlockingQueue<>();
    try (ServerSocket hung = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
        ArchiveStore store = new S3Store(url(hung.getLocalPort()), CREDENTIALS, limits)) {
      Thread.ofVirtual().start(() -> acceptWithoutReading(hung, connections));
      long received = 0;
      // On a busy host, the first calls can time out before they send any content.
      while (received < 10_000) {
        assertThatIOException()
            .isThrownBy(() -> store.put("c/a", content))
            .withMessageContaining("did not respond");
        try (Socket connection = connections.poll()) {
          received = connection == null ? 0 : readUntilClosed(connection);
        }
      }
      assertThat(received).isLessThan(content.length);
    }
  }

  private static void acceptWithoutReading(ServerSocket server, BlockingQueue<Socket> connections) {
    try {
      while (true) {
        Socket connection = server.accept();
        connection.getOutputStream().write("HTTP/1.1 100 Continue\r\n\r\n".getBytes(UTF_8));
        connections.add(connection);
      }
    } catch (IOException closed) {
      // The test has ended.
    }
  }

  private static long readUntilClosed(Socket connection) throws IOException {
    connection.setSoTimeout((int) TestTimeouts.WAIT.toMillis());
    try {
      return connection.getInputStream().transferTo(OutputStream.nullOutputStream());
    } catch (SocketException reset) {
      return 0; // The client closed it before reading the interim response.
    }
  }

  private static ArchiveStore open(int port, AwsCredentialsProvider credentials) {
    return new S3Store(url(port), credentials, S3Store.Limits.DEFAULT);
  }

  private static ArchiveUrl.S3 url(int port) {
    return new ArchiveUrl.S3("bucket", "", "http://127.0.0.1:" + port, "", false, "", "");
  }
}
