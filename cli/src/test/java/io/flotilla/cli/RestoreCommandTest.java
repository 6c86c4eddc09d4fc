package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.rdb.PipedDump;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportDeadlines;
import io.flotilla.proto.admin.ImportPlace;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ShardStatus;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the requests that a restore sends, and when it declines to modify a cluster. */
final class RestoreCommandTest {
  private static final String DUMP = "a whole dump";

  @TempDir private Path directory = Path.of("");
  @TempDir private Path temporary = Path.of("");
  @AutoClose private final InProcessNetwork network = new InProcessNetwork();
  private final StringWriter err = new StringWriter();
  private final FakeAdmin admin = new FakeAdmin();
  private int featureLevel = 4;
  private boolean unknownKeys;

  @BeforeEach
  void serve() throws IOException {
    network.serve("127.0.0.1:7300", admin);
    Files.writeString(directory.resolve("b.rdb"), DUMP);
    admin.imported =
        List.of(
            ImportProgress.newBuilder()
                .setPlace(ImportPlace.newBuilder().setOffset(DUMP.length()))
                .setWrittenMillis(1_000)
                .setDone(true)
                .build());
  }

  private int restore(long keysInTheCluster, String... options) {
    admin.status =
        ClusterStatus.newBuilder()
            .setFeatureLevel(featureLevel)
            .addShards(ShardStatus.newBuilder().setKeys(keysInTheCluster))
            .addShards(ShardStatus.newBuilder().setKeysUnknown(unknownKeys))
            .build();
    admin.requests.clear();
    Map<String, String> environment =
        Map.of("FLOTILLA_ENDPOINTS", "127.0.0.1:7300", "TMPDIR", temporary.toString());
    return network.execute(new StringWriter(), err, environment, directory, options);
  }

  private List<ImportBegin> loads() {
    return admin.requests.stream()
        .filter(ImportBegin.class::isInstance)
        .map(ImportBegin.class::cast)
        .filter(begin -> !begin.getCheckOnly())
        .toList();
  }

  @Test
  void nonEmptyClusterRequiresExistingOption() {
    assertThat(restore(7, "restore", "b.rdb")).isEqualTo(ExitCode.REFUSED.number());
    assertThat(err.toString()).contains("has 7 keys").contains("--existing");
    assertThat(loads()).isEmpty();
    assertThat(restore(7, "restore", "b.rdb", "--existing", "skip")).isZero();
    assertThat(loads()).singleElement().returns(false, ImportBegin::getSharedState);
  }

  @Test
  void emptyClusterAlsoRestoresSharedState() {
    assertThat(restore(0, "restore", "b.rdb", "--ttl", "drop")).isZero();
    assertThat(loads())
        .singleElement()
        .returns(ImportDeadlines.IMPORT_DEADLINES_DROP, ImportBegin::getDeadlines);
    assertThat(restore(0, "restore", "b.rdb", "--ttl", "shift")).isZero();
    assertThat(loads())
        .singleElement()
        .returns(true, ImportBegin::getSharedState)
        .returns(ImportDeadlines.IMPORT_DEADLINES_SHIFT, ImportBegin::getDeadlines);
    assertThat(restore(0, "restore", "b.rdb", "--match", "user:*")).isZero();
    assertThat(loads()).singleElement().returns(false, ImportBegin::getSharedState);
  }

  @Test
  void shardWithoutLeaderDoesNotCountAsEmpty() {
    unknownKeys = true;

    assertThat(restore(0, "restore", "b.rdb", "--existing", "skip", "--timeout", "2s"))
        .isEqualTo(ExitCode.UNREACHABLE.number());
    assertThat(err.toString()).contains("whether the cluster is empty");
    assertThat(loads()).isEmpty();
    assertThat(restore(7, "restore", "b.rdb", "--existing", "skip")).isZero();
  }

  @Test
  void oneDatabaseIsRestoredUnderItsNumberFromFeatureLevel4() {
    String[] line = {"restore", "b.rdb", "--keep-databases", "--database", "3"};
    assertThat(restore(0, line)).isZero();
    assertThat(loads())
        .singleElement()
        .returns(true, ImportBegin::getKeepDatabases)
        .returns(List.of(3L), ImportBegin::getDatabasesList);

    featureLevel = 3; // An older node would load all databases.
    assertThat(restore(0, line)).isEqualTo(ExitCode.REFUSED.number());
    assertThat(restore(0, "restore", "b.rdb", "--keep-databases", "--database", "16"))
        .isEqualTo(ExitCode.USAGE.number());
  }

  @Test
  void pipedBytesStayBufferedUntilAcknowledged() {
    byte[] dump = DUMP.getBytes(StandardCharsets.UTF_8);
    PipedDump piped = new PipedDump(new ByteArrayInputStream(dump));
    assertThat(piped.read(0, 5)).isEqualTo(ByteBuffer.wrap(dump, 0, 5));
    assertThat(piped.read(5, 5)).isEqualTo(ByteBuffer.wrap(dump, 5, 5));
    assertThat(piped.read(2, 5))
        .as("resend from an earlier offset")
        .isEqualTo(ByteBuffer.wrap(dump, 2, 3));
    piped.discardBefore(6);
    assertThat(piped.read(6, 5)).isEqualTo(ByteBuffer.wrap(dump, 6, 4));
    assertThat(piped.read(10, 5)).isEqualTo(ByteBuffer.wrap(dump, 10, 2));
    assertThat(piped.read(12, 5).hasRemaining()).isFalse();
    assertThat(piped.size()).isEqualTo(dump.length);
  }

  /** Unlike missing permissions, a directory in place of the new checkpoint also stops root. */
  private void makeCheckpointUnwritable() throws IOException {
    Files.createDirectories(directory.resolve("b.rdb.flotilla-import.new/occupied"));
  }

  @Test
  void dumpInUnwritableDirectoryIsLoadedAndResumed() throws IOException {
    makeCheckpointUnwritable();
    ImportProgress half =
        ImportProgress.newBuilder().setPlace(ImportPlace.newBuilder().setOffset(5)).build();
    admin.imported = List.of(half, admin.imported.getFirst());
    admin.failsLoads = true;
    assertThat(restore(0, "restore", "b.rdb")).isEqualTo(ExitCode.PARTIALLY_APPLIED.number());

    admin.failsLoads = false;
    assertThat(restore(0, "restore", "b.rdb", "--resume")).isZero();
    assertThat(loads()).singleElement().returns(half.getPlace(), ImportBegin::getFrom);
  }

  @Test
  void checkpointIsNotWrittenToDirectoryThatOthersCanWrite() throws IOException {
    makeCheckpointUnwritable();
    Path shared =
        Files.createDirectory(temporary.resolve("flotilla-" + Files.getOwner(temporary).getName()));
    Files.setPosixFilePermissions(shared, PosixFilePermissions.fromString("rwxrwxrwx"));

    assertThat(restore(0, "restore", "b.rdb")).isEqualTo(ExitCode.LOCAL_FAILURE.number());
    assertThat(err.toString()).contains("is not private", "--checkpoint PATH");
  }

  @Test
  void memoryWarningAndReasonForWaitingArePrinted() {
    admin.imported =
        List.of(
            admin.imported.getFirst().toBuilder()
                .addMemoryWarnings("node n1 has 3 MiB free")
                .setWaiting("n1 is full")
                .build());

    assertThat(restore(0, "restore", "b.rdb")).isZero();
    assertThat(err.toString())
        .containsSubsequence(
            "Warning: node n1 has 3 MiB free.", "Raise -Xmx", "  waiting: n1 is full.")
        .containsOnlyOnce("waiting:");
  }
}
