package io.flotilla.cli;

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

/** {@code flotilla backup}: the whole cluster goes into one file. */
@Command(
    name = "backup",
    description = {
      "Writes all keys of the running cluster into one RDB file, as they were at one moment.",
      "All that was acknowledged before that moment is in it. `flotilla restore` reads the file, and so do Redis 7.0 and later"
          + " (7.4 where fields of hashes have deadlines) and the tools for such files. The cluster's libraries of functions are in it too,"
          + " and its settings and users, where others skip them: keep the file as you keep passwords.",
      "A file gets its name when it is whole and on disk; until then one of the same name stays."
          + " A stream that breaks off has no end, and is refused by whoever reads it.",
      "Exit code 0 if the backup is whole; with any other there is none. In a pipe, use `set -o pipefail`."
    })
final class BackupCommand extends ClusterCommand {
  private static final Duration CALL = Duration.ofSeconds(10);

  /** How often a file is begun again when the way to a node breaks; each time it is another cut. */
  private static final int ATTEMPTS = 3;

  private static final Duration PAUSE = Duration.ofSeconds(1);

  /** A node tells how far it is twice a second; one that is silent for so long hangs. */
  private static final Duration SILENCE = Duration.ofSeconds(90);

  @Parameters(
      index = "0",
      paramLabel = "FILE",
      description = "Where to: a file, as backup.rdb, or - for standard output.")
  private String file = "-";

  @Option(
      names = "--slots",
      paramLabel = "A-B",
      split = ",",
      description =
          "Only keys of these slots, as 0-5460: a part for one master of a Redis Cluster. May be repeated.")
  private List<String> slots = new ArrayList<>();

  BackupCommand(Context context) {
    super(context);
  }

  @Override
  public Integer call() {
    BackupRequest request =
        BackupRequest.newBuilder()
            .addAllSlots(slots.stream().map(SlotText::range).toList())
            .build();
    boolean piped = file.equals("-");
    if (piped && !context.terminal().equals(Terminal.PLAIN)) {
      throw new CliException(
          ExitCode.USAGE,
          "a-terminal",
          "Standard output is a terminal. Name a file, or send the backup into a pipe.");
    }
    long begunNanos = System.nanoTime();
    BackupReport report;
    try (BackupFile to =
        piped
            ? BackupFile.standardOutput()
            : BackupFile.at(context.workingDirectory().resolve(file))) {
      report =
          write(request, to).toBuilder()
              .setFile(file)
              .setTookMillis(Duration.ofNanos(System.nanoTime() - begunNanos).toMillis())
              .build();
      to.finish();
    }
    if (!piped) {
      ViewCommands.show(context, output, report, p -> page(report));
    } else if (output.json()) {
      context.err().println(MessageJson.of(report).toPrettyString());
    } else {
      context.err().print(page(report));
    }
    context.err().flush();
    return ExitCode.OK.number();
  }

  // ---------------------------------------------------------------- the file

  private BackupReport write(BackupRequest request, BackupFile to) {
    for (int attempt = 1; ; attempt++) {
      boolean[] begun = {false};
      try (AdminSession session = connection.open(context, CALL);
          Patience patience = new Patience(session)) {
        return fetch(session, request, to, patience, begun);
      } catch (CliException e) {
        boolean again = e.exitCode() == ExitCode.UNREACHABLE && (to.canBeginAnew() || !begun[0]);
        if (!again || attempt == ATTEMPTS) {
          throw e;
        }
        context.err().println("The backup begins anew: " + e.sentence());
        context.err().flush();
        if (to.canBeginAnew()) {
          to.beginAnew();
        }
        rest();
      }
    }
  }

  private static void rest() {
    try {
      Thread.sleep(PAUSE);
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
      Patience patience,
      boolean[] begun) {
    Shown shown = new Shown();
    try {
      Iterator<BackupPart> parts = session.untimed().backup(request);
      while (true) {
        patience.waits(true);
        boolean more = parts.hasNext();
        patience.waits(false);
        if (!more) {
          throw new CliException(
              ExitCode.UNREACHABLE, "ended-early", "The node ended early. There is no backup.");
        }
        BackupPart part = parts.next();
        switch (part.getPartCase()) {
          case PROGRESS -> shown.at(part.getProgress());
          case DATA -> {
            begun[0] = true;
            part.getData().asReadOnlyByteBufferList().forEach(to::write);
          }
          case REPORT -> {
            return part.getReport();
          }
          case PART_NOT_SET -> {
            continue; // of a later version
          }
        }
      }
    } catch (StatusRuntimeException e) {
      CliException failure = session.failure(e, false);
      throw new CliException(
          failure.exitCode(),
          failure.reason(),
          (patience.isOver() ? "The node is silent." : failure.sentence()) + " There is no backup.",
          failure);
    } finally {
      shown.end();
    }
  }

  /** Ends the conversation with a node that says nothing for too long while it is waited for. */
  private static final class Patience implements AutoCloseable {
    private static final long LOOK_MILLIS = 1_000;

    private final AdminSession session;
    private final Thread watch;
    private volatile long sinceNanos = System.nanoTime();
    private volatile boolean waits;
    private volatile boolean over;

    Patience(AdminSession session) {
      this.session = session;
      this.watch = Thread.ofVirtual().start(this::look);
    }

    void waits(boolean waitsNow) {
      sinceNanos = System.nanoTime();
      waits = waitsNow;
    }

    boolean isOver() {
      return over;
    }

    private void look() {
      try {
        while (!over) {
          Thread.sleep(LOOK_MILLIS);
          if (waits && System.nanoTime() - sinceNanos > SILENCE.toNanos()) {
            over = true;
            session.close();
          }
        }
      } catch (InterruptedException e) {
        return; // It is over by itself.
      }
    }

    @Override
    public void close() {
      watch.interrupt();
    }
  }

  /** Shows how it gets on: a line for each phase. */
  private final class Shown {
    private @Nullable ProgressLine line;
    private BackupPhase phase = BackupPhase.BACKUP_PHASE_UNSPECIFIED;
    private String again = "";

    void at(BackupProgress progress) {
      if (!progress.getAgain().equals(again)) {
        again = progress.getAgain();
        context.err().println("The cut is made again: " + again);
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
        line.at(progress.getDoneBytes(), progress.getKeys());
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

  private static String page(BackupReport report) {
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
    StringBuilder page = new StringBuilder(table.render(Terminal.PLAIN)).append('\n');
    if (report.getPartsLeftOut() > 0) {
      page.append("left out: ")
          .append(report.getPartsLeftOut())
          .append(" parts of values that an import has not finished\n");
    }
    if (report.getSettings() + report.getUsers() + report.getLibraries() > 0) {
      page.append(
          String.format(
              Locale.ROOT,
              "In it too: %d settings, %d users, %d libraries.%n",
              report.getSettings(),
              report.getUsers(),
              report.getLibraries()));
    }
    page.append(
        String.format(
            Locale.ROOT,
            "The cluster as it was at %s: %d keys, %s in %.1f s, in %s.%n",
            Instant.ofEpochMilli(report.getCutMillis()),
            report.getKeys(),
            Words.bytes(report.getBytes()),
            report.getTookMillis() / 1000.0,
            report.getFile().equals("-") ? "standard output" : report.getFile()));
    page.append("Redis ")
        .append(report.getOldestRedis())
        .append(" and later can load it")
        .append(
            report.getOldestRedis().equals("7.0")
                ? ", and Valkey.\n"
                : ", but not Valkey: fields of hashes have deadlines.\n");
    return page.toString();
  }
}
