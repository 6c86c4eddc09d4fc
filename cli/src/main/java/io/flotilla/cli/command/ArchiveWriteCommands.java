package io.flotilla.cli.command;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.ArchiveViews;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.archiving.ArchiveStatus;
import io.flotilla.proto.archiving.ArchiveStatusRequest;
import io.flotilla.proto.archiving.ArchivingGrpc;
import io.flotilla.proto.archiving.ArchivingGrpc.ArchivingBlockingStub;
import io.flotilla.proto.archiving.StartArchiveRequest;
import io.flotilla.proto.archiving.StopArchiveRequest;
import io.flotilla.proto.archiving.SyncArchiveRequest;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.time.ZoneId;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands that control a running cluster's continuous backup. */
public final class ArchiveWriteCommands {
  private ArchiveWriteCommands() {}

  /** {@code flotilla archive start}. */
  @Command(
      name = "start",
      description = {
        "Start archiving snapshots and the log, or change the schedule.",
        "Checks that all nodes share the store, and returns after the first base. Another URL starts a new archive and"
            + " leaves the old one as it is. An omitted option keeps its last value."
      })
  public static final class Start extends ClusterCommand {
    /** The node waits for a hung store in more than one step of its check. */
    private static final Duration DEFAULT_TIMEOUT = Duration.ofMinutes(2);

    @Parameters(
        index = "0",
        paramLabel = "URL",
        description =
            "An absolute directory that all nodes share, or s3://BUCKET/PREFIX[?endpoint=URL&region=NAME].")
    private String url = "";

    @Option(
        names = "--base-every",
        paramLabel = "DURATION",
        description = "Time between snapshots of the whole cluster. Initially 24h.")
    private Duration baseEvery = Duration.ZERO;

    @Option(
        names = "--upload-every",
        paramLabel = "DURATION",
        description = "Time between uploads of the log, at most 2m. Initially 10s.")
    private Duration uploadEvery = Duration.ZERO;

    @Option(
        names = "--retain",
        paramLabel = "DURATION",
        description = "How far back the data stays recoverable. Initially 7d.")
    private Duration retain = Duration.ZERO;

    public Start(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      StartArchiveRequest request =
          StartArchiveRequest.newBuilder()
              .setUrl(url)
              .setBaseEveryMillis(baseEvery.toMillis())
              .setUploadEveryMillis(uploadEvery.toMillis())
              .setRetainMillis(retain.toMillis())
              .build();
      try (AdminSession session = connection.open(context)) {
        show(this, start(this, session, request));
        return ExitCode.OK.number();
      }
    }

    /** Returns once the archive has a base. */
    static ArchiveStatus start(
        ClusterCommand command, AdminSession session, StartArchiveRequest request) {
      ArchiveStatus status =
          longCall(
              session,
              command.connection.timeout(DEFAULT_TIMEOUT),
              true,
              stub -> stub.start(request));
      if (status.getLastBaseMillis() != 0) {
        return status;
      }
      command
          .context
          .err()
          .println(
              "Archiving is on. Waiting for the first base, which continues if you interrupt this command.");
      command.context.err().flush();
      try {
        return sync(command, session, false);
      } catch (CliException e) {
        throw new CliException(
            ExitCode.INCOMPLETE, "no-base", "The first base is not complete: " + e.getMessage(), e);
      }
    }
  }

  /** {@code flotilla archive stop}. */
  @Command(name = "stop", description = "Stop archiving. The archive's files are kept.")
  public static final class Stop extends ClusterCommand {
    public Stop(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = connection.open(context)) {
        show(
            this,
            session.change(admin -> stub(admin).stop(StopArchiveRequest.getDefaultInstance())));
        return ExitCode.OK.number();
      }
    }
  }

  /** {@code flotilla archive status}. */
  @Command(
      name = "status",
      description = {
        "Show up to which time the data is recoverable, the backlog and the last error.",
        "Exits with 7 if the archive lags by more than five minutes, or if a shard has no leader."
      })
  public static final class Status extends ClusterCommand {
    public Status(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = connection.open(context)) {
        ArchiveStatus status =
            session.query(admin -> stub(admin).status(ArchiveStatusRequest.getDefaultInstance()));
        show(this, status);
        return (status.getLagging() ? ExitCode.DEGRADED : ExitCode.OK).number();
      }
    }
  }

  /** {@code flotilla archive sync}. */
  @Command(
      name = "sync",
      description = {
        "Wait until all earlier writes are recoverable from the archive.",
        "Exits with 3 if uploads keep failing. There is no other time limit unless you set --timeout."
      })
  public static final class Sync extends ClusterCommand {
    @Option(names = "--base", description = "Also take a new base.")
    private boolean base;

    public Sync(CliContext context) {
      super(context);
    }

    @Override
    public Integer call() {
      try (AdminSession session = connection.open(context)) {
        show(this, sync(this, session, base));
        return ExitCode.OK.number();
      }
    }
  }

  private static ArchiveStatus sync(ClusterCommand command, AdminSession session, boolean base) {
    return longCall(
        session,
        command.connection.timeout(Duration.ofDays(365)),
        false,
        stub -> stub.sync(SyncArchiveRequest.newBuilder().setBase(base).build()));
  }

  /** Makes a call that may take longer than connecting may. */
  private static ArchiveStatus longCall(
      AdminSession session,
      Duration timeout,
      boolean change,
      Function<ArchivingBlockingStub, ArchiveStatus> call) {
    try {
      return call.apply(
          stub(session.withoutDeadline())
              .withDeadlineAfter(timeout.toMillis(), TimeUnit.MILLISECONDS));
    } catch (StatusRuntimeException e) {
      throw session.failure(e, change);
    }
  }

  private static void show(ClusterCommand command, ArchiveStatus status) {
    ViewCommands.show(
        command.context,
        command.output,
        status,
        views ->
            ArchiveViews.render(
                status, command.output.terminal(command.context), ZoneId.systemDefault()));
  }

  static ArchivingBlockingStub stub(AdminBlockingStub admin) {
    return ArchivingGrpc.newBlockingStub(admin.getChannel())
        .withDeadline(admin.getCallOptions().getDeadline());
  }
}
