package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.recovery.RecoveryProcess;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.ArchiveStatusRequest;
import io.flotilla.proto.archiving.SyncArchiveRequest;
import io.flotilla.proto.recovery.ArchiveExport;
import io.flotilla.proto.recovery.RecoveryRequest;
import io.flotilla.proto.text.ArchiveUrl;
import io.flotilla.proto.text.HistoryName;
import io.flotilla.proto.text.Times;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneId;
import java.util.function.Function;

/** The first half of {@code flotilla restore --from}: turns an archive into a backup file. */
final class ArchiveSource {
  /** A restore must not wait long for a cluster that cannot upload. */
  private static final Duration SYNC_TIMEOUT = Duration.ofSeconds(60);

  private final CliContext context;
  private final RecoveryRequest.Builder request;
  private final RecoveryProcess process;
  private boolean lacksArchive;

  ArchiveSource(CliContext context, RecoveryRequest.Builder request, RecoveryProcess process) {
    this.context = context;
    this.request = request;
    this.process = process;
  }

  /**
   * Has the cluster upload its latest writes, if it writes this archive. A failure is only a
   * warning: the archive may well hold the requested point.
   *
   * @param sessions opens a session with this default timeout
   */
  void sync(Function<Duration, AdminSession> sessions) {
    try (AdminSession session = sessions.apply(SYNC_TIMEOUT)) {
      ArchiveStatus status =
          session.query(admin ->
              ArchiveWriteCommands.stub(admin).status(ArchiveStatusRequest.getDefaultInstance()));
      lacksArchive = !status.getEnabled();
      if (isWrittenBy(status)) {
        print("Waiting for the cluster to archive its latest writes.");
        session.query(admin ->
            ArchiveWriteCommands.stub(admin).sync(SyncArchiveRequest.getDefaultInstance()));
      }
    } catch (CliException e) {
      print(
          "Warning: the archive may lack this cluster's latest writes, because it could not be"
              + " synced: "
              + e.userMessage());
    }
  }

  /** This host may mount the directory elsewhere, or reach the bucket at another endpoint. */
  private boolean isWrittenBy(ArchiveStatus status) {
    HistoryName history = new HistoryName(status.getClusterId(), status.getHistory());
    if (!status.getEnabled() || !history.matches(request.getCluster(), request.getHistory())) {
      return false;
    }
    return switch (ArchiveUrl.parse(request.getUrl())) {
      case ArchiveUrl.Directory directory ->
          status.getUrl().equals(request.getUrl())
              || Files.isDirectory(directory.path().resolve(history.directory()));
      case ArchiveUrl.S3 bucket ->
          ArchiveUrl.parse(status.getUrl()) instanceof ArchiveUrl.S3 written
              && written.bucket().equals(bucket.bucket())
              && written.prefix().equals(bucket.prefix());
    };
  }

  /** Writes the backup. Its directory also holds the other temporary files. */
  ArchiveExport export(Path file) {
    request.setWorkDirectory(String.valueOf(file.getParent()));
    request.getExportBuilder().setFile(file.toString());
    ArchiveExport export = process.run(request.build()).getExport();
    BackupReport backup = export.getBackup();
    print(
        "Recovered "
            + backup.getKeys()
            + " keys as of "
            + Times.format(backup.getCutMillis(), ZoneId.systemDefault())
            + ".");
    return export;
  }

  /** Reports if {@link #sync} has found that the cluster writes no archive. */
  void remindToArchive() {
    if (lacksArchive) {
      print(
          "This cluster writes no archive yet. To protect its data, run `flotilla archive start URL`.");
    }
  }

  private void print(String line) {
    context.err().println(line);
    context.err().flush();
  }
}
