package io.flotilla.proto.migration;

import io.flotilla.proto.metadata.LiveMigration;
import io.flotilla.proto.metadata.LiveMigration.State;
import java.util.Set;

/**
 * The states of a cluster's migration, in both directions. The <em>peer</em> is the source of
 * {@code flotilla follow} or the target of {@code flotilla leave}. See
 * docs/decisions/0056-replace-data-only-with-proof.md.
 */
public enum MigrationState {
  // The name in a status, who may write, whether the peer may have the only copy, the first level.
  NONE("none", Writer.CLIENTS, false, 0),
  STARTING("copying", Writer.MIGRATION, true, 4),
  COPYING("copying", Writer.MIGRATION, true, 4),
  CUT_OVER("cut-over", Writer.CLIENTS, false, 4),
  ABANDONED("abandoned", Writer.CLIENTS, false, 4),
  TAKEN_OVER("taken-over", Writer.CLIENTS, false, 7),
  LEAVING("leaving", Writer.NOBODY, false, 6),
  PROMOTING("leaving", Writer.NOBODY, true, 6),
  LEFT("left", Writer.NOBODY, true, 6),
  RESUMED("resumed", Writer.CLIENTS, false, 6);

  /** Who may write to the cluster. */
  public enum Writer {
    CLIENTS,
    MIGRATION,
    NOBODY
  }

  private final String label;
  private final Writer writer;
  private final boolean peerMayHaveOnlyCopy;
  private final int featureLevel;

  MigrationState(String label, Writer writer, boolean peerMayHaveOnlyCopy, int featureLevel) {
    this.label = label;
    this.writer = writer;
    this.peerMayHaveOnlyCopy = peerMayHaveOnlyCopy;
    this.featureLevel = featureLevel;
  }

  public static MigrationState of(LiveMigration migration) {
    return of(migration.getState());
  }

  private static MigrationState of(State state) {
    return switch (state) {
      case STATE_UNSPECIFIED, UNRECOGNIZED -> NONE;
      case STATE_STARTING -> STARTING;
      case STATE_COPYING -> COPYING;
      case STATE_CUT_OVER -> CUT_OVER;
      case STATE_ABANDONED -> ABANDONED;
      case STATE_TAKEN_OVER -> TAKEN_OVER;
      case STATE_LEAVING -> LEAVING;
      case STATE_PROMOTING -> PROMOTING;
      case STATE_LEFT -> LEFT;
      case STATE_RESUMED -> RESUMED;
    };
  }

  /** The states that the same migration can reach in one step. */
  private Set<MigrationState> successors() {
    return switch (this) {
      case STARTING -> Set.of(COPYING, ABANDONED);
      case COPYING -> Set.of(COPYING, CUT_OVER, ABANDONED, TAKEN_OVER);
      case LEAVING -> Set.of(PROMOTING, RESUMED);
      case PROMOTING -> Set.of(LEFT, RESUMED);
      case LEFT -> Set.of(RESUMED);
      case NONE, CUT_OVER, ABANDONED, TAKEN_OVER, RESUMED -> Set.of();
    };
  }

  /** Whether a new migration can begin in this state, after one in that state. */
  private boolean canBeginAfter(MigrationState previous) {
    return switch (this) {
      case STARTING, COPYING -> true;
      // Another cluster's cut-over begins with LEFT, and RESUMED cancels a LEAVING in flight.
      case LEAVING, LEFT, RESUMED -> previous.writer == Writer.CLIENTS;
      case NONE, CUT_OVER, ABANDONED, TAKEN_OVER, PROMOTING -> false;
    };
  }

  /** Whether the table permits this change of the record. */
  public static boolean permits(LiveMigration current, LiveMigration next) {
    return next.getId().equals(current.getId())
        ? of(current).successors().contains(of(next))
        : of(next).canBeginAfter(of(current));
  }

  /** Whether another cluster's cut-over has stopped the writes, with {@code CONFIG SET}. */
  public static boolean isStoppedByCutOver(LiveMigration migration) {
    return of(migration) == LEFT && migration.getSource().isEmpty();
  }

  /**
   * The value of {@code --replace-migration} that gives up the cluster's data. The one that was
   * printed for a read-only cluster must not cover the writes that clients have made since.
   */
  public static String consentId(LiveMigration migration) {
    MigrationState state = of(migration);
    boolean hasEnded = state != NONE && state.writer == Writer.CLIENTS;
    return migration.getId() + (hasEnded ? "-" + state.label : "");
  }

  public String label() {
    return label;
  }

  public Writer writer() {
    return writer;
  }

  /** Whether the peer may have writes that the cluster lacks and is meant to keep. */
  public boolean peerMayHaveOnlyCopy() {
    return peerMayHaveOnlyCopy;
  }

  /** The first feature level that has this state. */
  public int featureLevel() {
    return featureLevel;
  }
}
