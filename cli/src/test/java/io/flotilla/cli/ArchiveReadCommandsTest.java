package io.flotilla.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportPlace;
import io.flotilla.proto.admin.ImportProgress;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.recovery.ArchiveExport;
import io.flotilla.proto.recovery.RecoveryEvent;
import io.flotilla.proto.recovery.RecoveryFailure;
import io.flotilla.proto.text.RecoveryProtocol;
import java.io.IOException;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the commands that read an archive, with a script in place of the node executable. */
final class ArchiveReadCommandsTest {
  private static final String DUMP = "a whole dump";

  @TempDir private Path directory = Path.of("");
  @TempDir private Path temporary = Path.of("");
  @AutoClose private final InProcessNetwork network = new InProcessNetwork();
  private final StringWriter out = new StringWriter();
  private final StringWriter err = new StringWriter();
  private final FakeAdmin admin = new FakeAdmin();

  @BeforeEach
  void serve() throws IOException {
    network.serve("127.0.0.1:7300", admin);
    admin.status =
        ClusterStatus.newBuilder().setFeatureLevel(4).addShards(ShardStatus.newBuilder()).build();
    admin.imported =
        List.of(
            ImportProgress.newBuilder()
                .setPlace(ImportPlace.newBuilder().setOffset(DUMP.length()))
                .setDone(true)
                .build());
  }

  private void node(String script) throws IOException {
    Path launcher = directory.resolve("launcher");
    Files.writeString(launcher, "#!/bin/sh\nhead -c 1 >/dev/null\n" + script + "\n");
    Files.setPosixFilePermissions(launcher, PosixFilePermissions.fromString("rwx------"));
  }

  private static String emit(RecoveryEvent.Builder event) {
    return "echo 'a warning of the JVM'; echo '" + RecoveryProtocol.encode(event.build()) + "'";
  }

  private int run(String line) {
    Map<String, String> environment =
        Map.of(
            "FLOTILLA_ENDPOINTS", "127.0.0.1:7300",
            "FLOTILLA_LAUNCHER", directory.resolve("launcher").toString(),
            "TMPDIR", temporary.toString());
    return network.execute(out, err, environment, directory, line.split(" "));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          restore                                           | or --from URL
          restore b.rdb --from /a                           | cannot be used together
          restore b.rdb --at 14:01                          | --at requires --from
          restore --from /a --resume                        | --resume cannot be used with --from
          restore --from /a --at end --before-flush 1       | cannot be used together
          archive export /a b.rdb --before-flush 0          | a number from
          archive export /a b.rdb --at noonish              | is not a time
          archive export /a b.rdb --heap 1mb                | at least 32mb
          archive list ftp://host/a                         | Invalid URL
          """)
  void badOptionsAreRejectedAtOnce(String line, String message) {
    assertThat(run(line)).isEqualTo(ExitCode.USAGE.number());
    assertThat(err.toString()).contains(message);
    assertThat(admin.requests).isEmpty();
  }

  @Test
  void failedExportKeepsTheOldFileAndLeavesNoOther() throws IOException {
    RecoveryEvent.Builder event = RecoveryEvent.newBuilder();
    event.getFailureBuilder().setKind(RecoveryFailure.Kind.KIND_UNRECOVERABLE).setMessage("No.");
    node(emit(event));
    Path old = Files.writeString(directory.resolve("b.rdb"), "REDIS old");

    assertThat(run("archive export /a b.rdb --at 2026-12-29T14:01:59Z"))
        .isEqualTo(ExitCode.BAD_FILE.number());
    assertThat(err.toString()).contains("--at is 2026-12-", "flotilla: No.").doesNotContain("JVM");
    assertThat(old).hasContent("REDIS old");
    assertThat(directory).isDirectoryNotContaining("glob:**.part");
    assertThat(temporary).isEmptyDirectory();
  }

  @Test
  void exhaustedHeapNamesTheOption() throws IOException {
    node("case $FLOTILLA_NODE_OPTS in -Xmx64m*) exit 3; esac");

    assertThat(run("archive verify /a --heap 64mb")).isEqualTo(ExitCode.LOCAL_FAILURE.number());
    assertThat(err.toString()).contains("out of memory", "64 MiB", "--heap");
  }

  @Test
  void verifyDistinguishesGapsFromDamage() throws IOException {
    RecoveryEvent.Builder event = RecoveryEvent.newBuilder();
    event.getVerificationBuilder().addGapsBuilder().setCause("a hole");
    node(emit(event));
    assertThat(run("archive verify /a")).isEqualTo(ExitCode.INCOMPLETE.number());

    event.getVerificationBuilder().addProblems("object x is missing");
    node(emit(event));
    assertThat(run("archive verify /a")).isEqualTo(ExitCode.BAD_FILE.number());
    assertThat(out.toString()).contains("a hole", "Problem: object x is missing");
  }

  private void nodeThatExports() throws IOException {
    nodeThatExports(ArchiveExport.newBuilder());
  }

  private void nodeThatExports(ArchiveExport.Builder export) throws IOException {
    RecoveryEvent.Builder event = RecoveryEvent.newBuilder().setExport(export);
    event.getExportBuilder().getBackupBuilder().setKeys(3);
    node("cd '" + temporary + "'/flotilla-*; printf '" + DUMP + "' >backup.rdb; " + emit(event));
  }

  @Test
  void restoreThatStopsPartwayKeepsTheExportAndNamesACommandThatContinues() throws IOException {
    nodeThatExports();
    ImportPlace half = ImportPlace.newBuilder().setOffset(5).build();
    admin.imported =
        List.of(ImportProgress.newBuilder().setPlace(half).build(), admin.imported.getFirst());
    admin.failsLoads = true;

    assertThat(run("restore --from /a --at end --match u:* --match it's --ttl shift --database 2"))
        .isEqualTo(ExitCode.PARTIALLY_APPLIED.number());
    Matcher hint = Pattern.compile("`flotilla (restore (\\S+).*)`").matcher(err.toString());
    assertThat(hint.find()).as(err.toString()).isTrue();
    assertThat(Path.of(hint.group(2))).hasContent(DUMP);

    admin.failsLoads = false;
    admin.requests.clear();
    String unquoted = hint.group(1).replaceAll("\\\\(')|'", "$1");
    assertThat(run(unquoted + " --resume")).as(err.toString()).isZero();
    assertThat(hint.group(1)).contains("--match 'u:*'");
    assertThat(admin.requests)
        .anyMatch(r ->
            r instanceof ImportBegin b && b.getFrom().equals(half) && b.getMatchingCount() == 2);
  }

  @Test
  void restoreGoesOnIfTheClusterCannotSync() throws IOException {
    nodeThatExports();

    assertThat(run("restore --from /a --before-flush last")).as(err.toString()).isZero();
    assertThat(err.toString()).contains("could not be synced", "Recovered 3 keys");
    assertThat(admin.requests).anyMatch(r -> r instanceof ImportBegin b && b.getSharedState());
    assertThat(temporary).isEmptyDirectory();
  }

  /** Returns the request that loads an export of this cluster's own archive. */
  private ImportBegin restoreOwn(ArchiveExport.Builder export, String options) throws IOException {
    export.getBackupBuilder().setClusterId(admin.identity.getClusterId());
    nodeThatExports(export);
    assertThat(run("restore --from /a " + options)).as(err.toString()).isZero();
    return admin.requests.stream()
        .filter(ImportBegin.class::isInstance)
        .map(ImportBegin.class::cast)
        .toList()
        .getLast();
  }

  @Test
  void emptiedClusterKeepsItsNewerUsersAndSettings() throws IOException {
    assertThat(restoreOwn(ArchiveExport.newBuilder(), "--at end").getSharedState()).isFalse();
  }

  @Test
  void undoneFlushRestoresOnlyWhatItDeleted() throws IOException {
    ArchiveExport.Builder export = ArchiveExport.newBuilder().setBeforeFlush(1);
    assertThat(restoreOwn(export, "--before-flush 1"))
        .returns(false, ImportBegin::getSharedState)
        .as("a pattern excludes function libraries")
        .returns(1, ImportBegin::getMatchingCount)
        .returns(List.of(), ImportBegin::getDatabasesList);

    export.addFlushedDatabases(3);
    assertThat(restoreOwn(export, "--before-flush 1"))
        .returns(true, ImportBegin::getKeepDatabases)
        .returns(List.of(3L), ImportBegin::getDatabasesList);
    assertThat(restoreOwn(export, "--before-flush 1 --keep-databases").getDatabasesList())
        .isEmpty();
    assertThat(restoreOwn(export, "--before-flush 1 --database 3").getKeepDatabases()).isFalse();
  }

  @Test
  void interruptedUndoResumesWithTheSameSelection() throws IOException {
    ArchiveExport.Builder export =
        ArchiveExport.newBuilder().setBeforeFlush(1).addFlushedDatabases(3);
    export.getBackupBuilder().setClusterId(admin.identity.getClusterId());
    nodeThatExports(export);
    ImportPlace half = ImportPlace.newBuilder().setOffset(5).build();
    admin.imported =
        List.of(ImportProgress.newBuilder().setPlace(half).build(), admin.imported.getFirst());
    admin.failsLoads = true;
    assertThat(run("restore --from /a --before-flush 1"))
        .isEqualTo(ExitCode.PARTIALLY_APPLIED.number());

    Matcher hint = Pattern.compile("`flotilla (restore .*)`").matcher(err.toString());
    assertThat(hint.find()).as(err.toString()).isTrue();
    admin.failsLoads = false;
    assertThat(run(hint.group(1).replace("'", "") + " --resume")).as(err.toString()).isZero();
  }

  @Test
  void clusterWithKeysIsRefusedBeforeTheExport() {
    admin.status =
        ClusterStatus.newBuilder().addShards(ShardStatus.newBuilder().setKeys(7)).build();

    assertThat(run("restore --from /a")).isEqualTo(ExitCode.REFUSED.number());
    assertThat(err.toString()).contains("--existing");
  }
}
