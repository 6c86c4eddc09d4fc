package io.flotilla.statemachine.command;

/**
 * The feature levels: what may stand in the logs and snapshots of a cluster, and what it means
 * there.
 *
 * <p>A cluster begins at the newest level that its nodes' program knows, and stays there until an
 * operator raises it: up to then, the program of before can read all that is written. So whatever
 * an older program would not know, or would answer otherwise, belongs to a newer level:
 *
 * <ul>
 *   <li>a command that changes data names the level that brought it in its {@link Row#level row},
 *       and is unknown below it;
 *   <li>a command that has learnt something new asks for the level ({@link
 *       ReadContext#featureLevel});
 *   <li>entries of a new kind are proposed, and new fields of entries and snapshots written, from
 *       their level on.
 * </ul>
 *
 * <p>A level grows until it is released, and never changes afterwards.
 */
public final class FeatureLevel {
  /** The level that has every row which names none. */
  public static final int FIRST = 1;

  /** From this level on, every kind of entry serves the blocked clients whose keys it changed. */
  public static final int SERVE_AFTER_EVERY_ENTRY = 3;

  /** From this level on, a batch carries a budget, and every command is metered. */
  public static final int ENTRY_BUDGET = 3;

  /** From this level on, MEMORY USAGE and XINFO STREAM reply the same after a restore. */
  public static final int SIZES_BY_CONTENT = 3;

  /** The newest level that this program knows. */
  public static final int NEWEST = 3;

  private FeatureLevel() {}
}
