package io.flotilla.cli.command;

import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.recovery.RecoveryProcess;
import io.flotilla.cli.recovery.TimeParser;
import io.flotilla.cli.recovery.WorkDirectory;
import io.flotilla.proto.recovery.RecoveryRequest;
import io.flotilla.proto.recovery.RecoveryTarget;
import io.flotilla.proto.text.ArchiveUrl;
import io.flotilla.proto.text.Quantities;
import io.flotilla.proto.text.Times;
import java.nio.file.Path;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The groups of options that the commands which read an archive share. */
final class RecoveryOptions {
  private RecoveryOptions() {}

  private static CliException usage(String message) {
    return new CliException(ExitCode.USAGE, "bad-options", message);
  }

  /** Selects the history in an archive. */
  static final class Source {
    @Option(
        names = "--cluster",
        paramLabel = "ID",
        description =
            "The cluster whose data to read, if the archive holds several. The beginning of its"
                + " ID is enough.")
    String cluster = "";

    @Option(
        names = "--history",
        paramLabel = "ID",
        description =
            "The history to read, as named by `flotilla archive list`. Required if the cluster has"
                + " several, because it was restored from copies of its disks or copied.")
    String history = "";

    /** Starts a request. A URL without a scheme is a directory, which may be relative. */
    RecoveryRequest.Builder request(CliContext context, String url) {
      String canonical;
      try {
        boolean relative = !url.isBlank() && !url.contains(":") && !url.startsWith("~");
        canonical =
            ArchiveUrl.parse(relative ? context.workingDirectory().resolve(url).toString() : url)
                .toString();
      } catch (IllegalArgumentException e) {
        throw new CliException(
            ExitCode.USAGE, "bad-url", "Invalid URL: " + e.getMessage() + ".", e);
      }
      return RecoveryRequest.newBuilder()
          .setUrl(canonical)
          .setCluster(cluster)
          .setHistory(history)
          .setZone(ZoneId.systemDefault().getId());
    }
  }

  /** The resources for replaying the logs. */
  static final class Replay {
    private static final long MIN_HEAP_MEBIBYTES = 32;

    @Option(
        names = "--heap",
        paramLabel = "SIZE",
        description =
            "The maximum memory for replaying the archive, for example 8gb. It must hold the"
                + " largest shard. Default: three quarters of this host's memory.")
    private @Nullable String heap;

    @Option(
        names = "--temp-dir",
        paramLabel = "DIRECTORY",
        description =
            "Where to keep temporary files, which take up to twice the size of a backup. Default:"
                + " TMPDIR, or else the system's temporary directory.")
    private @Nullable Path temporary;

    RecoveryProcess process(CliContext context) {
      long mebibytes;
      try {
        mebibytes = heap == null ? 0 : Quantities.mebibytes(heap);
      } catch (IllegalArgumentException e) {
        throw usage("Invalid --heap: " + e.getMessage() + ".");
      }
      if (heap != null && mebibytes < MIN_HEAP_MEBIBYTES) {
        throw usage("--heap must be at least " + MIN_HEAP_MEBIBYTES + "mb.");
      }
      return new RecoveryProcess(context, mebibytes);
    }

    WorkDirectory workDirectory(CliContext context) {
      String configured = context.environment().getOrDefault("TMPDIR", "");
      Path fallback =
          Path.of(configured.isBlank() ? System.getProperty("java.io.tmpdir") : configured);
      return new WorkDirectory(
          context.workingDirectory().resolve(temporary == null ? fallback : temporary));
    }
  }

  /** The point to recover. */
  static final class Target {
    @Option(
        names = "--at",
        paramLabel = "TIME|end",
        description =
            "Recover the data as of this time: RFC 3339, a local time such as 14:01:59 or"
                + " '2026-12-29 14:01', or an age such as '10m ago'. end uses every archived"
                + " write, even if some shards were archived for longer than others. Default: the"
                + " latest time that all shards have reached.")
    private @Nullable String at;

    @Option(
        names = "--before-flush",
        paramLabel = "N|last",
        description =
            "Recover the data as it was just before this FLUSHALL or FLUSHDB, as numbered by"
                + " `flotilla archive list`.")
    private @Nullable String beforeFlush;

    RecoveryTarget parse(CliContext context) {
      if (at != null && beforeFlush != null) {
        throw usage("--at and --before-flush cannot be used together.");
      }
      RecoveryTarget.Builder target = RecoveryTarget.newBuilder();
      if (beforeFlush != null) {
        return target.setBeforeFlush(flushNumber(beforeFlush.strip())).build();
      }
      return switch (at == null ? "latest" : at.strip().toLowerCase(Locale.ROOT)) {
        case "latest", "now" -> target.build();
        case "end" -> target.setEnd(true).build();
        default -> target.setAtMillis(time(context, String.valueOf(at))).build();
      };
    }

    private static int flushNumber(String text) {
      if (text.matches("(?i)last|latest")) {
        return 0;
      }
      if (!text.matches("[1-9]\\d{0,8}")) {
        throw usage(
            "--before-flush takes `last` or a number from `flotilla archive list`, not \""
                + text
                + "\".");
      }
      return Integer.parseInt(text);
    }

    private static long time(CliContext context, String text) {
      ZoneId zone = ZoneId.systemDefault();
      long millis;
      try {
        millis = TimeParser.parse(text, ZonedDateTime.now(zone)).toEpochMilli();
      } catch (IllegalArgumentException e) {
        throw new CliException(
            ExitCode.USAGE, "bad-time", "Invalid --at: " + e.getMessage() + ".", e);
      }
      context
          .err()
          .println("--at is " + Times.format(millis, zone) + " (local zone: " + zone + ").");
      context.err().flush();
      return millis;
    }
  }
}
