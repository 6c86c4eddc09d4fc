package io.flotilla.statemachine.command;

import io.flotilla.statemachine.keyspace.Databases;
import java.util.Arrays;

/**
 * The database that a client has selected, and the port whose rules its commands follow.
 *
 * @param database 0 to 15; always 0 at the cluster port
 */
public record Scope(int database, Mode mode) {
  /** The scope of every command at the cluster port. */
  public static final Scope CLUSTER = new Scope(0, Mode.CLUSTER);

  private static final Scope[] PLAIN_SCOPES = ofAllDatabases(Mode.PLAIN);
  private static final Scope[] SPLIT_SCOPES = ofAllDatabases(Mode.PLAIN_SPLIT);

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
    if (!DatabaseArguments.exists(database) || (mode == Mode.CLUSTER && database != 0)) {
      throw new IllegalArgumentException("invalid database " + database + " in mode " + mode);
    }
  }

  private static Scope[] ofAllDatabases(Mode mode) {
    Scope[] scopes = new Scope[Databases.COUNT];
    Arrays.setAll(scopes, database -> new Scope(database, mode));
    return scopes;
  }

  /** The shared scope of plain clients in this database, which must exist. */
  public static Scope plain(int database, boolean split) {
    return (split ? SPLIT_SCOPES : PLAIN_SCOPES)[database];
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
