package io.flotilla.cli.follow;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.LiveMigration.State;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/**
 * Stops the cluster's writes for {@link Leave}, and allows them again after a failure, a timeout or
 * a signal. Thread-safe: either {@link #run} returns, or writes resume.
 */
final class WritePause {
  static final String UNDECIDED = "leave-unknown";
  static final int DATABASES = 16;

  /** The work between the last write and the promotion. It must change nothing. */
  interface Verification {
    void run() throws IOException;
  }

  private final Supplier<AdminSession> sessions;
  private final FollowProgress progress;
  private final LiveMigration leaving;
  private boolean decided;

  WritePause(
      Supplier<AdminSession> sessions,
      LiveMigration previous,
      String url,
      ServerInfo target,
      FollowProgress progress) {
    this.sessions = sessions;
    this.progress = progress;
    SecureRandom random = new SecureRandom();
    this.leaving =
        LiveMigration.newBuilder()
            .setRevision(previous.getRevision() + 1)
            .setId(HexFormat.of().toHexDigits(random.nextInt()))
            .setState(State.STATE_LEAVING)
            .setRun(random.nextInt(1, Integer.MAX_VALUE))
            .setDatabases(DATABASES)
            .setSource(url)
            .addSourceRunIds(target.runId())
            .setReplicationId(target.text("master_replid"))
            .setStartedMillis(System.currentTimeMillis())
            .build();
  }

  /** Returns the record that permits the promotion. After a failure, do not use the cluster. */
  LiveMigration run(FollowTarget cluster, Duration limit, Verification verification)
      throws IOException {
    LiveMigration promoting = MigrationClaim.next(leaving).setState(State.STATE_PROMOTING).build();
    FutureTask<LiveMigration> task =
        new FutureTask<>(() -> {
          cluster.putMigration(leaving);
          verification.run();
          cluster.putMigration(promoting);
          return promoting;
        });
    ShutdownHook hook = ShutdownHook.add("resume-writes", this::onSignal);
    try {
      Thread.ofPlatform().name("write-pause").daemon().start(task);
      await(task, limit);
    } finally {
      hook.remove();
    }
    return promoting;
  }

  private void await(FutureTask<LiveMigration> task, Duration limit) throws IOException {
    try {
      task.get(limit.toMillis(), TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      resume();
      if (e.getCause() instanceof CliException failure) {
        throw failure;
      }
      throw new IOException(e.getCause());
    } catch (TimeoutException | InterruptedException e) {
      resume();
      throw new CliException(
          ExitCode.PARTIALLY_APPLIED,
          "pause-exceeded",
          "The last write was not confirmed within " + Stopwatch.seconds(limit) + " (--max-pause).",
          e);
    }
    if (!decide()) {
      throw new IOException("the command was stopped");
    }
  }

  private synchronized boolean decide() {
    boolean first = !decided;
    decided = true;
    return first;
  }

  private void onSignal() {
    try {
      resume();
    } catch (CliException e) {
      progress.event(e.userMessage());
    }
  }

  /**
   * Takes the revision of this run's next change, which therefore fails if it is still in flight.
   */
  private synchronized void resume() {
    if (!decide()) {
      return;
    }
    try (FollowTarget cluster = new FollowTarget(sessions)) {
      while (true) {
        LiveMigration latest = cluster.migration();
        boolean stored = latest.getId().equals(leaving.getId());
        if (stored
            ? latest.getState() == State.STATE_RESUMED || latest.getState() == State.STATE_LEFT
            : latest.getRevision() >= leaving.getRevision()) {
          return; // Another command has decided.
        }
        try {
          cluster.putMigration(
              MigrationClaim.ended(leaving, State.STATE_RESUMED)
                  .setRevision(latest.getRevision() + 1)
                  .build());
          progress.event("Flotilla accepts writes again.");
          return;
        } catch (CliException e) {
          if (!MigrationClaim.isConflict(e)) {
            throw e;
          }
        }
      }
    } catch (IOException | CliException e) {
      throw undecided(e);
    }
  }

  static CliException undecided(Exception cause) {
    return new CliException(
        ExitCode.PARTIALLY_APPLIED,
        UNDECIDED,
        "Both sides may be rejecting writes. When they are available, repeat this command, or add --undo.\nCause: "
            + cause.getMessage(),
        cause);
  }
}
