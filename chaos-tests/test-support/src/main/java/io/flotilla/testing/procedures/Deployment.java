package io.flotilla.testing.procedures;

import java.io.IOException;
import java.util.Set;

/**
 * A cluster and its peer, a Redis server or a cluster, between which an operator moves an
 * application.
 */
public interface Deployment extends AutoCloseable {
  /** One of the two servers. */
  enum Side {
    CLUSTER,
    PEER;

    Side other() {
      return this == CLUSTER ? PEER : CLUSTER;
    }
  }

  /** How Redis starts. */
  enum Configuration {
    /** From a file that it can rewrite. */
    WRITABLE,
    /** From a file that only the operator changes. */
    READ_ONLY,
    /** The same, with only {@code replicaof}, as for a replica that is no standby. */
    PLAIN_REPLICA
  }

  /** The commands, with the side that accepts writes after their success. */
  enum Procedure {
    CUT_OVER(Side.CLUSTER),
    ABANDON(Side.CLUSTER),
    STANDBY(Side.CLUSTER),
    UNDO(Side.CLUSTER),
    LEAVE(Side.PEER),
    TAKE_OVER(Side.PEER);

    final Side winner;

    Procedure(Side winner) {
      this.winner = winner;
    }
  }

  /**
   * One run of the CLI.
   *
   * @param replace {@code --replace}, or for a takeover {@code --accept writable-cluster}
   * @param replacedMigration the value of {@code --replace-migration}, or empty
   * @param keepsCheckpoint whether it runs in the directory of the previous one
   * @param killAt selects the step at which it gets SIGKILL; negative for none
   */
  record Command(
      Procedure procedure,
      boolean replace,
      String replacedMigration,
      boolean keepsCheckpoint,
      int killAt) {}

  /** Runs the application repeatedly during the command. Returns whether it exited with 0. */
  boolean run(Command command, Runnable application) throws IOException;

  /** Returns whether the side has acknowledged a new key. */
  boolean write(Side side, String key);

  /** Whether the side accepts a write that changes nothing. */
  boolean isWritable(Side side);

  Set<String> keys(Side side);

  /** The ID and the state in {@code flotilla status}; empty without a migration. */
  String migrationId();

  String migrationState();

  /** Gives a replica time to ask for a full synchronization. */
  void letReplicaConnect() throws IOException;

  /** Loses no data. */
  void restartPeer() throws IOException;

  /** Adds the two lines that {@code leave --standby} asks for to a read-only configuration. */
  void configureStandby() throws IOException;

  void setClusterReachable(boolean reachable) throws IOException;

  /** Puts a new, empty cluster at the same address. */
  void replaceCluster() throws IOException;

  @Override
  void close() throws IOException;
}
