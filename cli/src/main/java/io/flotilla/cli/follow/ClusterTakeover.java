package io.flotilla.cli.follow;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.admin.MigrationStatus;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.LiveMigration.State;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Supplier;

/** Promotes a standby cluster whose source is unreachable. Needs only that cluster. */
public final class ClusterTakeover {
  /** A copy that still reaches its source reports at least two more points within this time. */
  private static final Duration OBSERVATION = Duration.ofSeconds(4);

  /** One report can be in flight when the source fails. */
  private static final int POINTS_OF_LIVE_SOURCE = 3;

  private ClusterTakeover() {}

  /** Returns once every shard accepts client writes. Can be repeated. */
  public static MigrationStatus run(Supplier<AdminSession> sessions) {
    try (FollowTarget cluster = new FollowTarget(sessions)) {
      Set<Long> points = new HashSet<>();
      Stopwatch observing = new Stopwatch();
      while (true) {
        LiveMigration latest = cluster.migration();
        if (latest.getState() == State.STATE_TAKEN_OVER) {
          return cluster.putMigration(latest);
        }
        requireWholeCopy(latest);
        points.add(latest.getCopiedUntilMillis());
        if (points.size() >= POINTS_OF_LIVE_SOURCE) {
          throw refused(
              "source-reachable",
              "The source still responds. To switch without a loss, run `flotilla follow "
                  + latest.getSource()
                  + " "
                  + latest.getDatabaseOptions()
                  + " --cut-over`. To take over anyway, stop `flotilla follow` first.");
        }
        if (!observing.exceeds(OBSERVATION)) {
          Pause.of(Pause.RETRY);
          continue;
        }
        try {
          return cluster.putMigration(MigrationClaim.ended(latest, State.STATE_TAKEN_OVER).build());
        } catch (CliException e) {
          if (!MigrationClaim.isConflict(e)) {
            throw e;
          }
        }
      }
    } catch (IOException e) {
      throw Abandonment.unreachable(e);
    }
  }

  private static void requireWholeCopy(LiveMigration latest) {
    if (latest.getState() != State.STATE_COPYING) {
      throw refused("no-migration", "The cluster does not follow a source. See `flotilla status`.");
    }
    if (latest.getCopiedUntilMillis() == 0 || latest.getScanning()) {
      throw refused(
          "copy-incomplete",
          (latest.getCopiedUntilMillis() == 0
                  ? "The first copy has not been completed."
                  : "A scan of all keys has not been completed, so some keys may be much older than others.")
              + " Wait for the source, or restore a backup. To use this data anyway, run `flotilla migration abandon`.");
    }
  }

  private static CliException refused(String reason, String message) {
    return new CliException(ExitCode.REFUSED, reason, message);
  }
}
