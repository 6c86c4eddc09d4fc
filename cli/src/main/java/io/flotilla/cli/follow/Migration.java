package io.flotilla.cli.follow;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliContext;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.redis.Connector;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.proto.follow.Compatibility;
import io.flotilla.proto.follow.FollowCheckpoint;
import io.flotilla.proto.follow.FollowReport;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Supplier;

/** One run of {@code flotilla follow}: the checks, the copy and optionally the cut-over. */
public final class Migration implements AutoCloseable {
  /** The lag below which the copy is announced as current. */
  private static final Duration CAUGHT_UP_LAG = Duration.ofSeconds(2);

  private final RedisSource source;
  private final FollowTarget target;
  private final FollowOptions options;
  private final Path checkpointPath;
  private final FollowProgress progress;
  private final CompatibilityGate gate;
  private final FollowReport.Builder report;
  private boolean copying;

  public Migration(
      CliContext context,
      Connector connector,
      Supplier<AdminSession> sessions,
      FollowOptions options,
      Path checkpointPath) {
    this.source = new RedisSource(connector);
    this.target = new FollowTarget(sessions);
    this.options = options;
    this.checkpointPath = checkpointPath;
    this.progress = new FollowProgress(context);
    this.gate = new CompatibilityGate(source, target, options, progress);
    this.report = FollowReport.newBuilder().setSource(connector.url().toString());
  }

  /** Runs only the checks and the compatibility report. Another process may be following. */
  public FollowReport check() {
    CheckpointFile checkpoint = new CheckpointFile(checkpointPath);
    try {
      FollowCheckpoint from =
          new Preflight(source, target, options, progress).run(checkpoint, /* checkOnly= */ true);
      if (from.getPositionsCount() == 0 || from.getScanOnly()) {
        MigrationClaim unclaimed =
            new MigrationClaim(source, target, options, checkpoint, progress);
        try (Follower follower =
            new Follower(source, target, options, checkpoint, from, unclaimed, progress)) {
          follower.connect();
          from = from.toBuilder().setScanOnly(!follower.isStreaming()).build();
        }
      }
      Compatibility compatibility = gate.report(from);
      return report
          .setState(
              compatibility.getBlockersCount() == 0 ? FollowReports.CHECKED : FollowReports.BLOCKED)
          .setCompatibility(compatibility)
          .build();
    } catch (IOException e) {
      throw unreachable(e);
    }
  }

  /** Follows until the cut-over is complete, or until another process takes over for it. */
  public FollowReport run() {
    try (CheckpointLock lock = new CheckpointLock(checkpointPath)) {
      checkBeforeTakingOver();
      lock.acquire(options.cutOver(), progress);
      CheckpointFile checkpoint = new CheckpointFile(checkpointPath);
      MigrationClaim claim = new MigrationClaim(source, target, options, checkpoint, progress);
      claim.recover();
      new WriteRefusal(source.connector(), checkpoint, progress).abort(); // that of a killed run
      Preflight preflight = new Preflight(source, target, options, progress);
      if (options.cutOver() || preflight.hasOtherCheckpoint(checkpoint)) {
        preflight.requireNoOtherFollower();
      }
      FollowCheckpoint from = preflight.run(checkpoint);
      if (options.cutOver()) {
        gate.require(from);
      }
      progress.event(
          (from.getPositionsCount() == 0 ? "Following " : "Resuming ")
              + report.getSource()
              + " ("
              + source.masters().getFirst().product()
              + (source.isCluster() ? ", " + source.masters().size() + " masters" : "")
              + "). Checkpoint: "
              + checkpointPath);
      try (Follower follower =
          new Follower(source, target, options, checkpoint, from, claim, progress)) {
        follower.connect();
        claim.begin(from);
        checkpoint.update(previous -> from.toBuilder().setScanOnly(!follower.isStreaming()));
        copying = true;
        if (options.cutOver()) {
          cutOver(follower, checkpoint, claim);
        } else {
          follow(follower, checkpoint, lock);
        }
      }
      return report.build();
    } catch (IOException e) {
      throw unreachable(e);
    } catch (CliException e) {
      // These two codes promise that nothing was changed.
      boolean misleading =
          copying && (e.exitCode() == ExitCode.REFUSED || e.exitCode() == ExitCode.USAGE);
      throw misleading
          ? new CliException(ExitCode.PARTIALLY_APPLIED, e.reason(), e.userMessage(), e)
          : e;
    }
  }

  /** A cut-over with a wrong option or a blocker must not stop the process that is following. */
  private void checkBeforeTakingOver() throws IOException {
    CheckpointFile checkpoint = new CheckpointFile(checkpointPath);
    FollowCheckpoint saved = checkpoint.get();
    if (options.cutOver() && !saved.getClusterId().isEmpty() && saved.getRefusingCount() == 0) {
      gate.require(new Preflight(source, target, options, progress).run(checkpoint));
      source.disconnect(); // The wait for the lock can exceed the source's idle timeout.
    }
  }

  private void follow(Follower follower, CheckpointFile checkpoint, CheckpointLock lock) {
    int announcedScans = -1;
    while (!lock.isWanted()) {
      try {
        follower.step();
        if (announcedScans != follower.scansStarted()
            && follower.isCaughtUp()
            && follower.lag().compareTo(CAUGHT_UP_LAG) < 0) {
          report.setCompatibility(gate.show(checkpoint.get()));
          if (!follower.isStreaming()) {
            report.setState(FollowReports.COPIED);
            return;
          }
          progress.event(
              "Caught up. To finish, "
                  + (report.getCompatibility().getBlockersCount() == 0
                      ? ""
                      : "resolve the blocking findings and ")
                  + "run the same command with --cut-over.");
          announcedScans = follower.scansStarted();
        }
      } catch (IOException e) {
        follower.recover(e);
      }
    }
    report.setState(FollowReports.HANDED_OVER);
  }

  private void cutOver(Follower follower, CheckpointFile checkpoint, MigrationClaim claim)
      throws IOException {
    WriteRefusal refusal = new WriteRefusal(source.connector(), checkpoint, progress);
    CutOver cutOver = new CutOver(source, target, follower, options, refusal, progress);
    cutOver.prepare();
    gate.require(checkpoint.get());
    gate.show(checkpoint.get());
    cutOver.awaitConfirmation();
    report.setCompatibility(gate.require(checkpoint.get())); // The wait can reveal more.
    ShutdownHook hook = ShutdownHook.add("abort-cut-over", refusal::abort);
    try {
      cutOver.complete(checkpoint.get(), report, claim);
    } finally {
      hook.remove();
    }
    report.setState(FollowReports.CUT_OVER);
  }

  private CliException unreachable(IOException e) {
    return new CliException(
        copying ? ExitCode.PARTIALLY_APPLIED : ExitCode.UNREACHABLE,
        "unreachable",
        (copying ? "The cut-over failed: " : "Nothing was copied: ") + e.getMessage() + ".",
        e);
  }

  @Override
  public void close() {
    progress.clear();
    source.close();
    target.close();
  }
}
