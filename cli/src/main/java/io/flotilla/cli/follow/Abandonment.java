package io.flotilla.cli.follow;

import io.flotilla.cli.client.AdminSession;
import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.output.MigrationText;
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
      while (true) {
        try {
          return end(target, target.migration(), force);
        } catch (CliException e) {
          if (!MigrationClaim.isConflict(e)) { // A running copy reports its progress every second.
            throw e;
          }
        }
      }
    } catch (IOException e) {
      throw unreachable(e);
    }
  }

  private static MigrationStatus end(FollowTarget target, LiveMigration recorded, boolean force)
      throws IOException {
    return switch (recorded.getState()) {
      case STATE_STARTING, STATE_COPYING ->
          target.putMigration(MigrationClaim.ended(recorded, State.STATE_ABANDONED).build());
      case STATE_ABANDONED, STATE_TAKEN_OVER, STATE_RESUMED -> target.putMigration(recorded);
      case STATE_LEAVING, STATE_PROMOTING, STATE_LEFT -> {
        if (recorded.getState() != State.STATE_LEAVING && !force) {
          throw new CliException(
              ExitCode.REFUSED,
              "cluster-left",
              "The cluster has been left for "
                  + MigrationText.peer(recorded.getSource())
                  + ", which may accept writes. "
                  + (recorded.getSource().isEmpty()
                      ? "Follow it"
                      : "Run `flotilla leave " + recorded.getSource() + " --undo`")
                  + ", or pass --force if it is permanently down, which gives up the writes that it has received.");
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
  }

  static CliException unreachable(IOException e) {
    return new CliException(
        ExitCode.PARTIALLY_APPLIED, "unreachable", e.getMessage() + ". Run the command again.", e);
  }
}
