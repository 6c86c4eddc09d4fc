package io.flotilla.node.archive.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import io.flotilla.proto.text.ArchiveUrl;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.slf4j.LoggerFactory;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsCredentialsProviderChain;
import software.amazon.awssdk.auth.credentials.ProfileCredentialsProvider;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.auth.credentials.WebIdentityTokenFileCredentialsProvider;
import software.amazon.awssdk.profiles.ProfileFile;

/** Throttling, encryption and sources of credentials, with a server in this JVM. */
final class S3SetupTest {
  private static final String SECRET = "TESTSECRET";

  private final HttpServer server =
      HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
  private String endpoint = "http://127.0.0.1:" + server.getAddress().getPort();
  private final List<String> warnings = new ArrayList<>();
  private final AtomicLong nanos = new AtomicLong();
  private final Map<String, String> previousProperties = new HashMap<>();
  private volatile IntSupplier status = () -> 200;
  private volatile String body = "content";
  private volatile String path = "";
  private volatile boolean versioned;
  private volatile Headers received = new Headers();

  S3SetupTest() throws IOException {
    setProperty("aws.disableEc2Metadata", "true");
    server.createContext(
        "/",
        exchange -> {
          received = exchange.getRequestHeaders();
          path = exchange.getRequestURI().getPath();
          if (versioned) {
            exchange.getResponseHeaders().add("x-amz-delete-marker", "true");
          }
          exchange.getRequestBody().transferTo(OutputStream.nullOutputStream());
          exchange.sendResponseHeaders(status.getAsInt(), body.length());
          exchange.getResponseBody().write(body.getBytes(UTF_8));
          exchange.close();
        });
    server.start();
  }

  private void setProperty(String name, String value) {
    previousProperties.put(name, Objects.toString(System.setProperty(name, value), ""));
  }

  @AfterEach
  void stop() {
    server.stop(0);
    previousProperties.forEach((name, value) -> {
      if (value.isEmpty()) {
        System.clearProperty(name);
      } else {
        System.setProperty(name, value);
      }
    });
  }

  /** Each wait between two attempts takes five minutes of the test's time. */
  private ArchiveStore open(String options) {
    return new S3Store(
        (ArchiveUrl.S3) ArchiveUrl.parse("s3://bucket?region=r&endpoint=" + endpoint + options),
        StaticCredentialsProvider.create(AwsBasicCredentials.create("id", SECRET)),
        S3Store.Limits.DEFAULT,
        new StoreRetries(
            Duration.ofMinutes(10),
            warnings::add,
            nanos::get,
            time -> nanos.addAndGet(Duration.ofMinutes(5).toNanos())));
  }

  private void deny(String message) {
    status = () -> 403;
    body =
        "<Error><Code>AccessDenied</Code><Message>" + message + " " + SECRET + "</Message></Error>";
  }

  @Test
  void readOutlastsMinutesOfFailuresAndWarns() throws IOException {
    status = () -> nanos.get() < Duration.ofMinutes(9).toNanos() ? 503 : 200;
    try (ArchiveStore store = open("")) {
      assertThat(store.get("c/a")).asString(UTF_8).isEqualTo(body);
    }
    assertThat(warnings)
        .hasSize(2)
        .allMatch(each -> each.endsWith("(HTTP 503); retrying for up to 10 minutes"));
  }

  @Test
  void unreachableStoreIsAwaitedOnlyIfItHasResponded() throws IOException {
    try (ArchiveStore used = open("");
        ArchiveStore fresh = open("")) {
      assertThat(used.get("c/a")).isNotEmpty();
      server.stop(0);

      assertThatIOException()
          .isThrownBy(() -> fresh.get("c/a"))
          .withMessageContaining("unreachable");
      assertThat(warnings).isEmpty();
      assertThatIOException()
          .isThrownBy(() -> used.get("c/a"))
          .withMessageContaining("gave up after 10 minutes");
    }
  }

  @Test
  void uploadRequestsTheEncryptionInTheUrl() throws IOException {
    try (ArchiveStore store = open("&kms-key=alias/backups")) {
      store.put("c/a", new byte[1]);
    }
    assertThat(received.getFirst("x-amz-server-side-encryption")).isEqualTo("aws:kms");
    assertThat(received.getFirst("x-amz-server-side-encryption-aws-kms-key-id"))
        .isEqualTo("alias/backups");
  }

  @Test
  void versionedBucketIsReportedOnce() throws IOException {
    Logger logger = (Logger) LoggerFactory.getLogger(S3Store.class);
    ListAppender<ILoggingEvent> logged = new ListAppender<>();
    logged.start();
    logger.addAppender(logged);
    logger.setLevel(Level.WARN);
    body = "";
    try (ArchiveStore store = open("")) {
      store.delete("c/a");
      assertThat(logged.list).isEmpty();
      versioned = true;
      store.delete("c/b");
      store.delete("c/c");
    } finally {
      logger.detachAppender(logged);
      logger.setLevel(null);
    }
    assertThat(logged.list).singleElement().asString().contains("NoncurrentVersionExpiration");
  }

  /** The server is also the proxy, so that the bucket's host name is never resolved. */
  @ParameterizedTest
  @CsvSource({"'', localhost, /bucket/c/a", "&addressing=virtual, bucket.localhost, /c/a"})
  void addressingPutsTheBucketInThePathOrTheHost(String option, String host, String expectedPath)
      throws IOException {
    int port = server.getAddress().getPort();
    setProperty("http.proxyHost", "127.0.0.1");
    setProperty("http.proxyPort", String.valueOf(port));
    setProperty("http.nonProxyHosts", "none");
    endpoint = "http://localhost:" + port;
    try (ArchiveStore store = open(option)) {
      assertThat(store.get("c/a")).isNotEmpty();
    }
    assertThat(received.getFirst("Host")).isEqualTo(host + ":" + port);
    assertThat(path).isEqualTo(expectedPath);
  }

  @ParameterizedTest
  @CsvSource({
    "not authorized to perform: kms:GenerateDataKey, the KMS key cannot be used",
    "s3:PutObject with an explicit deny, a policy denies the upload"
  })
  void denialNamesItsCauseAndIsNotRepeated(String message, String problem) {
    deny(message);
    try (ArchiveStore store = open("")) {
      assertThatIOException()
          .isThrownBy(() -> store.put("c/a", new byte[0]))
          .withMessageContaining(problem)
          .withMessageNotContaining(SECRET);
    }
    assertThat(warnings).isEmpty();
  }

  @Test
  void roleThatCannotBeAssumedIsExplained(@TempDir Path directory) throws IOException {
    setProperty("aws.endpointUrlSts", endpoint);
    setProperty("aws.region", "r");
    Path token = directory.resolve("token");
    Supplier<AwsCredentialsProvider> role =
        () ->
            WebIdentityTokenFileCredentialsProvider.builder()
                .roleArn("role")
                .webIdentityTokenFile(token)
                .build();
    assertExplains(role, "cannot read " + token);

    Files.writeString(token, SECRET);
    deny("not authorized");
    body = "<ErrorResponse>" + body + "</ErrorResponse>";
    assertExplains(
        role,
        "the source provides no credentials: the request for the role failed (HTTP 403 AccessDenied)");
  }

  @Test
  void profileWithSsoIsExplained() {
    assertExplains(
        () -> profile("sso_account_id=1\nsso_role_name=r\nsso_region=r\nsso_start_url=" + endpoint),
        "aws configure export-credentials");
    assertExplains(() -> profile("region=r"), "no credentials were found");
  }

  private static AwsCredentialsProvider profile(String settings) {
    ProfileFile file =
        ProfileFile.builder()
            .type(ProfileFile.Type.CONFIGURATION)
            .content(new ByteArrayInputStream(("[default]\n" + settings).getBytes(UTF_8)))
            .build();
    return ProfileCredentialsProvider.builder().profileFile(file).profileName("default").build();
  }

  private static void assertExplains(Supplier<AwsCredentialsProvider> source, String problem) {
    try (S3Credentials credentials =
        new S3Credentials(
            AwsCredentialsProviderChain.of(source.get()),
            List.of(new S3Credentials.Source("the source", source)))) {
      assertThatThrownBy(credentials::resolveCredentials)
          .hasMessageContaining(problem)
          .hasMessageNotContaining(SECRET)
          .hasNoCause();
    }
  }
}
