package io.flotilla.cli.follow;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.admin.MigrationStatus;
import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.LiveMigration.State;
import java.io.IOException;
import java.util.function.Supplier;

/** Ends a migration without a cut-over. Needs neither the source nor the checkpoint. */
public final class Abandonment {
  private Abandonment() {}

  /**
   * Returns once every shard accepts client writes. Can be repeated.
   *
   * @param force whether to do so although the target of {@code flotilla leave} may accept writes
   */
  public static MigrationStatus run(Supplier<AdminSession> sessions, boolean force) {
    try (FollowTarget target = new FollowTarget(sessions)) {
      LiveMigration recorded = target.migration();
      return switch (recorded.getState()) {
        case STATE_STARTING, STATE_COPYING ->
            target.putMigration(MigrationClaim.ended(recorded, State.STATE_ABANDONED).build());
        case STATE_ABANDONED, STATE_RESUMED -> target.putMigration(recorded);
        case STATE_LEAVING, STATE_PROMOTING, STATE_LEFT -> {
          if (recorded.getState() != State.STATE_LEAVING && !force) {
            throw new CliException(
                ExitCode.REFUSED,
                "cluster-left",
                "The cluster has been left for "
                    + recorded.getSource()
                    + ", which may accept writes. Run `flotilla leave "
                    + recorded.getSource()
                    + " --undo`, or pass --force if that server is permanently down.");
          }
          yield target.putMigration(MigrationClaim.ended(recorded, State.STATE_RESUMED).build());
        }
        case STATE_CUT_OVER ->
            throw new CliException(
                ExitCode.REFUSED,
                "already-cut-over",
                "The cut-over from "
                    + recorded.getSource()
                    + " is complete, and Flotilla accepts writes.");
        case STATE_UNSPECIFIED, UNRECOGNIZED ->
            throw new CliException(
                ExitCode.REFUSED, "no-migration", "The cluster has no recorded migration.");
      };
    } catch (IOException e) {
      throw new CliException(
          ExitCode.PARTIALLY_APPLIED,
          "unreachable",
          e.getMessage() + ". Run the command again.",
          e);
    }
  }
}
