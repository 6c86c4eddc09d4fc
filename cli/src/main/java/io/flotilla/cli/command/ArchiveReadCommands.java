package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.MessageJson;
import io.flotilla.cli.output.OutputOptions;
import io.flotilla.cli.output.OverallProgress;
import io.flotilla.cli.output.PendingFile;
import io.flotilla.cli.output.RecoveryViews;
import io.flotilla.cli.rdb.BackupFile;
import io.flotilla.cli.recovery.RecoveryProcess;
import io.flotilla.cli.recovery.WorkDirectory;
import io.flotilla.proto.recovery.ArchiveExport;
import io.flotilla.proto.recovery.ArchiveListing;
import io.flotilla.proto.recovery.ArchiveVerification;
import io.flotilla.proto.recovery.RecoveryRequest;
import io.flotilla.proto.text.Times;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneId;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that read an archive. They need no cluster. */
public final class ArchiveReadCommands {
  private ArchiveReadCommands() {}

  abstract static class Reader implements Callable<Integer> {
    final CliContext context;

    @Parameters(
        index = "0",
        paramLabel = "URL",
        description = "The archive: a directory, or s3://BUCKET/PREFIX.")
    String url = "";

    @Mixin RecoveryOptions.Source source = new RecoveryOptions.Source();
    @Mixin OutputOptions output = new OutputOptions();

    Reader(CliContext context) {
      this.context = context;
    }

    RecoveryViews views() {
      return new RecoveryViews(output.terminal(context), ZoneId.systemDefault());
    }
  }

  /** {@code flotilla archive list}. */
  @Command(
      name = "list",
      description =
          "List an archive's histories, bases, recoverable times, gaps and flushes. Needs no cluster.")
  public static final class ListContents extends Reader {
    public ListContents(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      RecoveryRequest request = source.request(context, url).setList(true).build();
      ArchiveListing listing = new RecoveryProcess(context, 0).run(request).getListing();
      ViewCommands.show(context, output, listing, unused -> views().render(listing));
      return ExitCode.OK.number();
    }
  }

  /** {@code flotilla archive verify}. */
  @Command(
      name = "verify",
      description = {
        "Check that an archive can be restored. Needs no cluster.",
        "Reads every object that a recovery needs, replays the logs from each base to the next"
            + " and compares the data, and then recovers the end of the archive.",
        "Exits with 0 if everything can be restored, 6 if some times between two bases"
            + " cannot, or 12 if an object is missing or corrupt."
      })
  public static final class Verify extends Reader {
    @Mixin RecoveryOptions.Replay replay = new RecoveryOptions.Replay();

    public Verify(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      RecoveryProcess process = replay.process(context);
      RecoveryRequest.Builder request = source.request(context, url).setVerify(true);
      try (WorkDirectory work = replay.workDirectory(context)) {
        ArchiveVerification result =
            process.run(request.setWorkDirectory(work.path().toString()).build()).getVerification();
        ViewCommands.show(context, output, result, unused -> views().render(result));
        if (result.getProblemsCount() > 0) {
          return ExitCode.BAD_FILE.number();
        }
        return (result.getGapsCount() > 0 ? ExitCode.INCOMPLETE : ExitCode.OK).number();
      }
    }
  }

  /** {@code flotilla archive export}. */
  @Command(
      name = "export",
      description = {
        "Write the data of an earlier time from an archive to a backup file. Needs no cluster.",
        "The file is like one from `flotilla backup`: Redis and `flotilla restore` can read"
            + " it, and it has the settings, ACL users, search indexes and function libraries of that time."
            + " Transactions are whole. Keys have their original expiration times.",
        "Exits with 0 only if the file is complete, and with 12 if the archive lacks the"
            + " requested time or is damaged."
      })
  public static final class Export extends Reader {
    private static final int COPY_BYTES = 1 << 20;

    @Parameters(
        index = "1",
        paramLabel = "FILE",
        description = "Output file, for example backup.rdb, or - for standard output.")
    private String file = "-";

    @Option(
        names = "--old-listpacks",
        description =
            "Write streams for servers before Redis 8.8 and Valkey 9.1. The report says when this is needed.")
    private boolean oldListpacks;

    @Mixin RecoveryOptions.Target target = new RecoveryOptions.Target();
    @Mixin RecoveryOptions.Replay replay = new RecoveryOptions.Replay();

    public Export(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      long startNanos = System.nanoTime();
      ArchiveExport.Builder result = export().toBuilder();
      result
          .getBackupBuilder()
          .setFile(file)
          .setTookMillis(Duration.ofNanos(System.nanoTime() - startNanos).toMillis());
      String time = Times.format(result.getBackup().getCutMillis(), ZoneId.systemDefault());
      String summary = BackupCommand.summary(result.getBackup(), time);
      if (file.equals("-")) {
        context
            .err()
            .print(output.json() ? MessageJson.of(result.build()).toPrettyString() : summary);
        context.err().flush();
      } else {
        ViewCommands.show(context, output, result.build(), unused -> summary);
      }
      return ExitCode.OK.number();
    }

    private ArchiveExport export() {
      RecoveryProcess process = replay.process(context);
      RecoveryRequest.Builder request = source.request(context, url);
      request.getExportBuilder().setTarget(target.parse(context)).setOldListpacks(oldListpacks);
      process.showWithin(new OverallProgress(/* checks= */ false, /* loads= */ false));
      try (BackupFile to = BackupCommand.open(context, file);
          WorkDirectory work = replay.workDirectory(context)) {
        Path written = to.canRestart() ? to.temporaryPath() : work.path().resolve("backup.rdb");
        request.setWorkDirectory(work.path().toString());
        request.getExportBuilder().setFile(written.toString());
        ArchiveExport result = process.run(request.build()).getExport();
        if (!to.canRestart()) {
          copy(written, to);
        }
        to.finish();
        return result;
      }
    }

    private static void copy(Path from, BackupFile to) {
      try (FileChannel in = FileChannel.open(from)) {
        ByteBuffer buffer = ByteBuffer.allocate(COPY_BYTES);
        while (in.read(buffer.clear()) >= 0) {
          to.write(buffer.flip());
        }
      } catch (IOException e) {
        throw PendingFile.unwritable(from, e);
      }
    }
  }
}
