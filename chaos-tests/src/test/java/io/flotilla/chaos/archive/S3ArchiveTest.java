package io.flotilla.chaos.archive;

import static io.flotilla.testing.s3.SeaweedProcess.ACCESS_KEY;
import static io.flotilla.testing.s3.SeaweedProcess.BUCKET;
import static io.flotilla.testing.s3.SeaweedProcess.SECRET_KEY;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.s3.SeaweedProcess;
import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.io.TempDir;

/** A node archives to SeaweedFS, with credentials from its environment that must appear nowhere. */
@Tag("cluster")
@EnabledIf(
    value = "io.flotilla.testing.s3.SeaweedProcess#isInstalled",
    disabledReason = SeaweedProcess.NOT_INSTALLED)
final class S3ArchiveTest {
  private static final String WRONG_SECRET = "wrong-" + SECRET_KEY;

  @TempDir Path directory;

  @Test
  void archivesAndRecoversWithoutRevealingTheCredentials() throws IOException {
    Path home = directory.resolve("cluster");
    try (SeaweedProcess store = new SeaweedProcess(directory.resolve("seaweedfs"));
        LocalCluster cluster = new LocalCluster(home, 1, 2)) {
      String url = store.url(BUCKET + "/production");
      rejectWrongCredentials(cluster, url);
      assertNoCredentialsInBundle(cluster, home);

      cluster.succeed("down");
      cluster.setEnvironment(environment(ACCESS_KEY, SECRET_KEY));
      cluster.succeed("up");
      assertThat(cluster.fail("archive", "start", store.url("absent/production")))
          .contains("the bucket absent does not exist");
      archiveAndExport(cluster, url, home.resolve("export.rdb"));

      assertNoCredentialsInBundle(cluster, home);
      assertThat(cluster.output()).doesNotContain(ACCESS_KEY, SECRET_KEY);
      assertNoCredentials(home.resolve(".flotilla"), "node.log");
    }
  }

  private static void rejectWrongCredentials(LocalCluster cluster, String url) {
    cluster.setEnvironment(environment("", ""));
    assertThat(cluster.fail("archive", "list", url)).contains("no credentials were found");

    cluster.setEnvironment(environment(ACCESS_KEY, WRONG_SECRET));
    cluster.create();
    assertThat(cluster.fail("archive", "start", url)).contains("n1", "credentials are wrong");
    String withSecret = url.replace("s3://", "s3://" + ACCESS_KEY + ":" + SECRET_KEY + "@");
    assertThat(cluster.fail("archive", "start", withSecret))
        .contains("must not contain credentials");
    assertThat(cluster.succeed("archive", "status")).contains("Archiving is off");
  }

  private static void archiveAndExport(LocalCluster cluster, String url, Path file)
      throws IOException {
    assertThat(cluster.call("SET", "in-base", "one")).isEqualTo("+OK");
    cluster.succeed("archive", "start", url);
    assertThat(cluster.call("SET", "in-log", "two")).isEqualTo("+OK");
    assertThat(cluster.succeed("archive", "sync")).contains(url);
    cluster.succeed("archive", "verify", url);
    cluster.succeed("archive", "export", url, file.toString());
    assertThat(Files.readString(file, ISO_8859_1)).contains("in-base", "in-log");
  }

  private static Map<String, String> environment(String accessKey, String secretKey) {
    Map<String, String> variables = new HashMap<>(SeaweedProcess.environment(accessKey, secretKey));
    variables.put("FLOTILLA_SET_LOG_LEVEL", "debug");
    variables.put("FLOTILLA_NODE_OPTS", "-Dother.secretAccessKey=" + SECRET_KEY);
    return variables;
  }

  private static void assertNoCredentialsInBundle(LocalCluster cluster, Path home)
      throws IOException {
    cluster.succeed("debug-bundle", "bundle.zip", "--overwrite");
    try (FileSystem bundle = FileSystems.newFileSystem(home.resolve("bundle.zip"))) {
      assertNoCredentials(bundle.getPath("/"), "runtime.txt");
    }
  }

  private static void assertNoCredentials(Path root, String expectedFile) throws IOException {
    List<Path> files;
    try (Stream<Path> all = Files.walk(root)) {
      files = all.filter(Files::isRegularFile).toList();
    }
    assertThat(files).anyMatch(file -> file.endsWith(expectedFile));
    assertThat(files).filteredOn(S3ArchiveTest::hasCredentials).isEmpty();
  }

  private static boolean hasCredentials(Path file) {
    try {
      String text = Files.readString(file, ISO_8859_1);
      return text.contains(ACCESS_KEY) || text.contains(SECRET_KEY);
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }
}
