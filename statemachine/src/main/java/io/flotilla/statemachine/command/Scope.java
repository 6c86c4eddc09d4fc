package io.flotilla.statemachine.command;

/**
 * The database that a client has selected, and the port whose rules its commands follow.
 *
 * @param database 0 to 15; always 0 at the cluster port
 */
public record Scope(int database, Mode mode) {
  /** The number of databases. */
  public static final int DATABASES = 16;

  /** The scope of every command at the cluster port. */
  public static final Scope CLUSTER = new Scope(0, Mode.CLUSTER);

  private static final int SLOT_BITS = 14;

  /** The rules that apply to a command. */
  public enum Mode {
    /** Those of Redis Cluster: one database, and one slot per command. */
    CLUSTER,
    /** Those of a standalone Redis. From feature level 3 on. */
    PLAIN,
    /** Like {@link #PLAIN}, except that database 0 has the cluster's one-slot rule. */
    PLAIN_SPLIT
  }

  public Scope {
    if (database < 0 || database >= DATABASES || (mode == Mode.CLUSTER && database != 0)) {
      throw new IllegalArgumentException("invalid database " + database + " in mode " + mode);
    }
  }

  /**
   * The slot whose owner stores a whole database other than 0: the number with its 14 bits
   * reversed, which spreads the first databases evenly over the shards.
   */
  public static int anchorSlot(int database) {
    return Integer.reverse(database) >>> (Integer.SIZE - SLOT_BITS);
  }

  /** Whether the client uses the plain port. */
  public boolean isPlain() {
    return mode != Mode.CLUSTER;
  }

  /** Whether one command may use keys of any slots. */
  public boolean allowsAnyKeys() {
    return mode == Mode.PLAIN || database != 0;
  }

  /** This scope after a SELECT. */
  public Scope withDatabase(int selected) {
    return new Scope(selected, mode);
  }
}
