package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.OverallProgress;
import io.flotilla.cli.output.ProgressLine;
import io.flotilla.cli.rdb.DumpSource;
import io.flotilla.cli.rdb.ImportCheckpointFile;
import io.flotilla.cli.rdb.ImportStream;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportCheckpoint;
import io.flotilla.proto.admin.ImportPlace;
import io.flotilla.proto.admin.ImportProgress;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Streams a dump to the cluster, for validation or loading. Switches to another node when one
 * fails, shows progress and saves checkpoints.
 */
final class RdbUpload {
  /**
   * How long the cluster may be unreachable before the import stops. Allows for a restart of all
   * nodes.
   */
  private static final Duration UNREACHABLE_TIMEOUT = Duration.ofSeconds(60);

  private static final Duration RETRY_DELAY = Duration.ofMillis(500);

  /**
   * Checkpoint interval. After an interruption, keys loaded since the last checkpoint are compared
   * again.
   */
  private static final long CHECKPOINT_NANOS = Duration.ofSeconds(1).toNanos();

  private final CliContext context;
  private final Supplier<AdminSession> sessions;
  private final String resumeCommand;
  private final @Nullable OverallProgress recovery;

  /**
   * Creates a transfer.
   *
   * @param sessions opens a session with any reachable node; called once per attempt
   * @param resumeCommand names the command that continues a stopped import with --resume
   */
  RdbUpload(
      CliContext context,
      Supplier<AdminSession> sessions,
      String resumeCommand,
      @Nullable OverallProgress recovery) {
    this.recovery = recovery;
    this.resumeCommand = resumeCommand;
    this.context = context;
    this.sessions = sessions;
  }

  /** Validates the file on a node, retrying on another node if that one fails. */
  ImportProgress validateOnNode(DumpSource dump, ImportBegin begin) {
    ProgressLine line = new ProgressLine(context, "Checking", 0, dump.size()).within(recovery);
    long startNanos = System.nanoTime();
    try {
      while (true) {
        try (AdminSession session = sessions.get()) {
          return new ImportStream()
              .run(
                  session,
                  begin,
                  dump,
                  p -> {
                    dump.discardBefore(p.getPlace().getOffset());
                    line.update(p.getPlace().getOffset(), ImportReports.keys(p.getCounts()));
                  });
        } catch (CliException e) {
          if (e.reason().equals("damaged-file")) {
            throw new CliException(
                ExitCode.BAD_FILE, e.reason(), e.userMessage() + " Nothing was loaded.");
          }
          if (!isUnreachable(e) || System.nanoTime() - startNanos > UNREACHABLE_TIMEOUT.toNanos()) {
            throw new CliException(
                isUnreachable(e) ? ExitCode.UNREACHABLE : e.exitCode(),
                e.reason(),
                e.userMessage() + " Nothing was loaded.",
                e);
          }
          pause();
        }
      }
    } finally {
      line.end();
    }
  }

  /**
   * Sends the file to any reachable node until all of it is acknowledged.
   *
   * @param checkpoint null if the import cannot be resumed
   */
  ImportCheckpoint load(
      DumpSource dump, @Nullable ImportCheckpointFile checkpoint, ImportCheckpoint saved) {
    ProgressTracker tracker = new ProgressTracker(dump, checkpoint, saved);
    try {
      long failedOffset = -1;
      long failedNanos = 0;
      while (true) {
        try (AdminSession session = sessions.get()) {
          new ImportStream().run(session, tracker.latest.getBegin(), dump, tracker.newListener());
          return tracker.latest;
        } catch (CliException e) {
          // A window can take long, so the timeout starts at the first failure after any progress.
          if (tracker.latest.getBegin().getFrom().getOffset() > failedOffset) {
            failedOffset = tracker.latest.getBegin().getFrom().getOffset();
            failedNanos = System.nanoTime();
          }
          if (!isUnreachable(e)
              || System.nanoTime() - failedNanos > UNREACHABLE_TIMEOUT.toNanos()) {
            throw stopped(e, tracker);
          }
          pause();
        }
      }
    } finally {
      tracker.line.end();
      tracker.save();
    }
  }

  private CliException stopped(CliException e, ProgressTracker tracker) {
    long offset = tracker.latest.getBegin().getFrom().getOffset();
    return new CliException(
        ExitCode.PARTIALLY_APPLIED,
        e.reason(),
        e.userMessage()
            + " The import stopped. Everything before byte "
            + offset
            + " is loaded and acknowledged; some later keys may also be loaded."
            + (tracker.checkpoint == null ? "" : resumeHint(e)),
        e);
  }

  private String resumeHint(CliException e) {
    return " To continue, run "
        + resumeCommand
        + " with --resume"
        + (e.reason().equals("key-exists")
            ? " and either --existing replace or --existing skip."
            : ".");
  }

  private static boolean isUnreachable(CliException e) {
    return e.exitCode() == ExitCode.UNREACHABLE || e.exitCode() == ExitCode.UNKNOWN_OUTCOME;
  }

  private static void pause() {
    try {
      Thread.sleep(RETRY_DELAY);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new CliException(
          ExitCode.PARTIALLY_APPLIED, "interrupted", "The import was interrupted.", e);
    }
  }

  /** Tracks the progress of an import across all its streams. */
  private final class ProgressTracker {
    private final DumpSource dump;
    private final @Nullable ImportCheckpointFile checkpoint;
    private final ProgressLine line;
    private ImportCheckpoint latest;
    private long savedNanos = System.nanoTime();
    private String lastWait = "";

    ProgressTracker(
        DumpSource dump, @Nullable ImportCheckpointFile checkpoint, ImportCheckpoint saved) {
      this.dump = dump;
      this.checkpoint = checkpoint;
      this.latest = saved;
      this.line =
          new ProgressLine(context, "Loading", saved.getBegin().getFrom().getOffset(), dump.size())
              .within(recovery);
    }

    /** Returns the progress listener for a new stream, whose counts start from zero. */
    Consumer<ImportProgress> newListener() {
      ImportCheckpoint before = latest;
      return progress -> {
        ImportPlace position = progress.getPlace();

        latest =
            before.toBuilder()
                .setBegin(
                    before.getBegin().toBuilder()
                        .setFrom(position)
                        .setWrittenMillis(progress.getWrittenMillis()))
                .setCounts(ImportReports.sum(before.getCounts(), progress.getCounts()))
                .setRedisVersion(
                    progress.getRedisVersion().isEmpty()
                        ? before.getRedisVersion()
                        : progress.getRedisVersion())
                .build();
        printWait(progress.getWaiting());
        dump.discardBefore(position.getOffset());
        line.update(position.getOffset(), ImportReports.keys(latest.getCounts()));
        if (System.nanoTime() - savedNanos > CHECKPOINT_NANOS) {
          save();
        }
      };
    }

    private void printWait(String reason) {
      if (!reason.isEmpty() && !reason.equals(lastWait)) {
        lastWait = reason;
        line.end();
        context.err().println("  waiting: " + reason + ".");
        context.err().flush();
      }
    }

    void save() {
      savedNanos = System.nanoTime();
      if (checkpoint != null) {
        checkpoint.write(latest);
      }
    }
  }
}
