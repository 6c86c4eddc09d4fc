package io.flotilla.node.archive.store;

import static io.flotilla.testing.s3.SeaweedProcess.ACCESS_KEY;
import static io.flotilla.testing.s3.SeaweedProcess.BUCKET;
import static io.flotilla.testing.s3.SeaweedProcess.SECRET_KEY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.flotilla.proto.text.ArchiveUrl;
import io.flotilla.testing.s3.SeaweedProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;

@Tag("slow")
@EnabledIf(
    value = "io.flotilla.testing.s3.SeaweedProcess#isInstalled",
    disabledReason = SeaweedProcess.NOT_INSTALLED)
final class S3StoreTest extends ArchiveStoreContract {
  private static final S3Store.Limits SMALL_PAGES =
      new S3Store.Limits(Duration.ofSeconds(60), 256 * 1024, 5);

  private static SeaweedProcess seaweed;

  private final String prefix = "a b+c/" + UUID.randomUUID();
  private final ArchiveStore store = open(BUCKET + "/" + prefix, ACCESS_KEY, SECRET_KEY);

  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    System.setProperty("aws.disableEc2Metadata", "true");
    seaweed = new SeaweedProcess(directory);
  }

  @AfterAll
  static void stop() throws IOException {
    seaweed.close();
  }

  @AfterEach
  void close() {
    store.close();
  }

  @Override
  ArchiveStore store() {
    return store;
  }

  @Test
  void archiveCanBeTheWholeBucket() throws IOException {
    store.put("c/a", CONTENT);

    try (ArchiveStore bucket = open(BUCKET, ACCESS_KEY, SECRET_KEY)) {
      assertThat(bucket.get(prefix + "/c/a")).isEqualTo(CONTENT);
      assertThat(bucket.children("")).containsExactly("a b+c");
    }
  }

  @Test
  void wrongSecretIsNamed() {
    assertEveryCallFails(open(BUCKET, ACCESS_KEY, SECRET_KEY + "x"), "check the secret access key");
  }

  @Test
  void unknownAccessKeyIsNamed() {
    assertEveryCallFails(open(BUCKET, ACCESS_KEY + "X", SECRET_KEY), "access key ID is unknown");
  }

  @Test
  void missingBucketIsNamed() {
    try (ArchiveStore absent = open("absent/x", ACCESS_KEY, SECRET_KEY)) {
      String problem = "the bucket absent does not exist";
      assertThatIOException().isThrownBy(() -> absent.children("")).withMessageContaining(problem);
      assertThatIOException().isThrownBy(() -> absent.get("c/a")).withMessageContaining(problem);
      assertThatIOException()
          .isThrownBy(() -> absent.put("c/a", CONTENT))
          .withMessageContaining(problem);
    }
  }

  private static void assertEveryCallFails(ArchiveStore store, String problem) {
    try (store) {
      List<ThrowingCallable> calls =
          List.of(
              () -> store.put("c/a", CONTENT),
              () -> store.get("c/a"),
              () -> store.list("c/"),
              () -> store.delete("c/a"));
      for (ThrowingCallable call : calls) {
        assertThat(catchThrowable(call))
            .isExactlyInstanceOf(IOException.class)
            .hasNoCause()
            .hasMessageContaining(problem)
            .hasMessageNotContainingAny(ACCESS_KEY, SECRET_KEY);
      }
    }
  }

  private static ArchiveStore open(String path, String accessKey, String secretKey) {
    return new S3Store(
        (ArchiveUrl.S3) ArchiveUrl.parse(seaweed.url(path)),
        StaticCredentialsProvider.create(AwsBasicCredentials.create(accessKey, secretKey)),
        SMALL_PAGES);
  }
}
