package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.client.Terminal;
import io.flotilla.cli.output.CellFormat;
import io.flotilla.cli.output.MessageJson;
import io.flotilla.cli.output.ProgressLine;
import io.flotilla.cli.output.Table;
import io.flotilla.cli.rdb.BackupFile;
import io.flotilla.proto.admin.BackupPart;
import io.flotilla.proto.admin.BackupPhase;
import io.flotilla.proto.admin.BackupProgress;
import io.flotilla.proto.admin.BackupReport;
import io.flotilla.proto.admin.BackupRequest;
import io.flotilla.proto.admin.BackupShard;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code flotilla backup}: writes the whole cluster to one RDB file. */
@Command(
    name = "backup",
    description = {
      "Write a point-in-time backup of the running cluster to one RDB file.",
      "The backup contains every write acknowledged before that point. It can be read"
          + " by `flotilla restore`, RDB tools, and Redis 7.0 or later (7.4 if hash fields"
          + " have TTLs, 8.8 if streams use XNACK or idempotent XADD)."
          + " It also contains function libraries, and the cluster's search indexes, settings"
          + " and ACL users, which other readers ignore. Protect it as you would a password"
          + " file.",
      "An existing FILE is replaced only after the new backup is complete and on"
          + " disk. An interrupted stream has no end marker, so readers reject it.",
      "Exits with 0 only if the backup is complete. In a pipeline, use `set -o pipefail`."
    })
public final class BackupCommand extends ClusterCommand {
  private static final Duration RPC_TIMEOUT = Duration.ofSeconds(10);

  /** Maximum attempts when the connection to a node fails. Each attempt takes a new snapshot. */
  private static final int MAX_ATTEMPTS = 3;

  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  /** A node reports progress twice a second, so one that sends nothing for this long is hung. */
  private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(90);

  @Parameters(
      index = "0",
      paramLabel = "FILE",
      description = "Output file, for example backup.rdb, or - for standard output.")
  private String file = "-";

  @Option(
      names = "--slots",
      paramLabel = "A-B",
      split = ",",
      description =
          "Back up only these slots, for example 0-5460 for one master of a Redis"
              + " Cluster. Repeatable.")
  private List<String> slots = new ArrayList<>();

  @Option(
      names = "--old-listpacks",
      description =
          "Write streams for servers before Redis 8.8 and Valkey 9.1. The report says when this is needed.")
  private boolean oldListpacks;

  public BackupCommand(CliContext context) {
    super(context);
  }

  @Override
  public Integer call() {
    BackupRequest request =
        BackupRequest.newBuilder()
            .setOldListpacks(oldListpacks)
            .addAllSlots(slots.stream().map(SlotRangeParser::range).toList())
            .build();
    boolean piped = file.equals("-");
    long startNanos = System.nanoTime();
    BackupReport report;
    try (BackupFile to = open(context, file)) {
      report =
          write(request, to).toBuilder()
              .setFile(file)
              .setTookMillis(Duration.ofNanos(System.nanoTime() - startNanos).toMillis())
              .build();
      to.finish();
    }
    if (!piped) {
      ViewCommands.show(context, output, report, p -> formatReport(report));
    } else if (output.json()) {
      context.err().println(MessageJson.of(report).toPrettyString());
    } else {
      context.err().print(formatReport(report));
    }
    context.err().flush();
    return ExitCode.OK.number();
  }

  // ---------------------------------------------------------------- the file

  /** Opens the destination that a FILE argument names. */
  static BackupFile open(CliContext context, String file) {
    boolean piped = file.equals("-");
    if (piped && !context.terminal().equals(Terminal.PLAIN)) {
      throw new CliException(
          ExitCode.USAGE,
          "a-terminal",
          "Cannot write a backup to a terminal. Specify a file or redirect standard output.");
    }
    return piped
        ? BackupFile.standardOutput()
        : BackupFile.at(context.workingDirectory().resolve(file));
  }

  private BackupReport write(BackupRequest request, BackupFile to) {
    for (int attempt = 1; ; attempt++) {
      boolean[] dataWritten = {false};
      try (AdminSession session = connection.open(context, RPC_TIMEOUT);
          IdleWatchdog watchdog = new IdleWatchdog(session)) {
        return fetch(session, request, to, watchdog, dataWritten);
      } catch (CliException e) {
        boolean retryable =
            e.exitCode() == ExitCode.UNREACHABLE && (to.canRestart() || !dataWritten[0]);
        if (!retryable || attempt == MAX_ATTEMPTS) {
          throw e;
        }
        context.err().println("Restarting the backup: " + e.userMessage());
        context.err().flush();
        if (to.canRestart()) {
          to.restart();
        }
        sleepBeforeRetry();
      }
    }
  }

  private static void sleepBeforeRetry() {
    try {
      Thread.sleep(RETRY_DELAY);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CliException(
          ExitCode.LOCAL_FAILURE, "interrupted", "The backup was interrupted.", e);
    }
  }

  private BackupReport fetch(
      AdminSession session,
      BackupRequest request,
      BackupFile to,
      IdleWatchdog watchdog,
      boolean[] dataWritten) {
    ProgressDisplay display = new ProgressDisplay();
    try {
      Iterator<BackupPart> parts = session.withoutDeadline().backup(request);
      while (true) {
        watchdog.setWaiting(true);
        boolean more = parts.hasNext();
        watchdog.setWaiting(false);
        if (!more) {
          throw new CliException(
              ExitCode.UNREACHABLE,
              "ended-early",
              "The node closed the stream early. No backup was created.");
        }
        BackupPart part = parts.next();
        switch (part.getPartCase()) {
          case PROGRESS -> display.update(part.getProgress());
          case DATA -> {
            dataWritten[0] = true;
            part.getData().asReadOnlyByteBufferList().forEach(to::write);
          }
          case REPORT -> {
            return part.getReport();
          }
          case PART_NOT_SET -> {
            continue; // sent by a newer version
          }
        }
      }
    } catch (StatusRuntimeException e) {
      CliException failure = session.failure(e, false);
      throw new CliException(
          failure.exitCode(),
          failure.reason(),
          (watchdog.hasTimedOut() ? "The node stopped responding." : failure.userMessage())
              + " No backup was created.",
          failure);
    } finally {
      display.end();
    }
  }

  /** Closes the session if the node sends nothing for too long while the CLI is waiting for it. */
  private static final class IdleWatchdog implements AutoCloseable {
    private static final long POLL_MILLIS = 1_000;

    private final AdminSession session;
    private final Thread thread;
    private volatile long sinceNanos = System.nanoTime();
    private volatile boolean waiting;
    private volatile boolean timedOut;

    IdleWatchdog(AdminSession session) {
      this.session = session;
      this.thread = Thread.ofVirtual().start(this::monitor);
    }

    void setWaiting(boolean value) {
      sinceNanos = System.nanoTime();
      waiting = value;
    }

    boolean hasTimedOut() {
      return timedOut;
    }

    private void monitor() {
      try {
        while (!timedOut) {
          Thread.sleep(POLL_MILLIS);
          if (waiting && System.nanoTime() - sinceNanos > IDLE_TIMEOUT.toNanos()) {
            timedOut = true;
            session.close();
          }
        }
      } catch (InterruptedException e) {
        return; // Closed normally.
      }
    }

    @Override
    public void close() {
      thread.interrupt();
    }
  }

  /** Displays one progress line per phase. */
  private final class ProgressDisplay {
    private @Nullable ProgressLine line;
    private BackupPhase phase = BackupPhase.BACKUP_PHASE_UNSPECIFIED;
    private String retryReason = "";

    void update(BackupProgress progress) {
      if (!progress.getAgain().equals(retryReason)) {
        retryReason = progress.getAgain();
        context.err().println("Retrying the snapshot: " + retryReason);
        context.err().flush();
      }
      if (progress.getPhase() != phase) {
        end();
        phase = progress.getPhase();
        line =
            phase == BackupPhase.BACKUP_PHASE_CUT
                ? null
                : new ProgressLine(
                    context,
                    phase == BackupPhase.BACKUP_PHASE_COUNT ? "Checking" : "Writing",
                    0,
                    progress.getOfBytes());
      }
      if (line != null) {
        line.update(progress.getDoneBytes(), progress.getKeys());
      }
    }

    void end() {
      if (line != null) {
        line.end();
        line = null;
      }
    }
  }

  // ---------------------------------------------------------------- the report

  private static String formatReport(BackupReport report) {
    Table table =
        new Table()
            .number("SHARD", 0)
            .column("READ FROM", 0)
            .number("INDEX", 0)
            .number("KEYS", 0)
            .number("BYTES", 0);
    for (BackupShard shard : report.getShardsList()) {
      table.row(
          shard.getNumber(),
          shard.getNodeName(),
          shard.getIndex(),
          shard.getKeys(),
          shard.getBytes());
    }
    return table.render(Terminal.PLAIN)
        + '\n'
        + summary(report, Instant.ofEpochMilli(report.getCutMillis()).toString());
  }

  /** Describes a backup file that holds the data as of this time. */
  static String summary(BackupReport report, String time) {
    StringBuilder text = new StringBuilder();
    if (report.getPartsLeftOut() > 0) {
      text.append("Skipped ")
          .append(report.getPartsLeftOut())
          .append(" chunks of values from an unfinished import.\n");
    }
    if (report.getSettings() + report.getUsers() + report.getLibraries() > 0) {
      text.append(
          String.format(
              Locale.ROOT,
              "Includes %d settings, %d users and %d function libraries.%n",
              report.getSettings(),
              report.getUsers(),
              report.getLibraries()));
    }
    if (report.getSearchIndexes() > 0) {
      text.append("Includes the definitions of ")
          .append(report.getSearchIndexes())
          .append(" search indexes.\n");
    }
    text.append(
        String.format(
            Locale.ROOT,
            "Backup as of %s: %d keys (%s) written in %.1f s to %s.%n",
            time,
            report.getKeys(),
            CellFormat.bytes(report.getBytes()),
            report.getTookMillis() / 1000.0,
            report.getFile().equals("-") ? "standard output" : report.getFile()));
    text.append(compatibility(report)).append('\n');
    return text.toString();
  }

  private static String compatibility(BackupReport report) {
    String redis = "Compatible with Redis " + report.getOldestRedis() + " or later";
    String modules =
        report.getModulesCount() == 0
            ? ""
            : ", if it has these modules: "
                + String.join(", ", report.getModulesList())
                + ". The official builds of Redis 8 include them";
    String changed =
        ".\nA stream has an element whose encoding changed in Redis 8.8 and Valkey 9.1. ";
    return redis
        + modules
        + switch (report.getListpacks()) {
          case "new" ->
              changed
                  + "Valkey 9.1 or later needs `rdb-version-check relaxed`. For older servers, add --old-listpacks.";
          case "old" ->
              changed
                  + "Do not load this file into those or later versions: they crash when they read the stream. For them, omit --old-listpacks; `flotilla backup` also needs feature level 5.";
          default ->
              !modules.isEmpty()
                  ? "."
                  : report.getOldestRedis().equals("7.0")
                      ? ", and with Valkey."
                      : ", but not with Valkey, because some hash fields have TTLs.";
        };
  }
}
