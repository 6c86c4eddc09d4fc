package io.flotilla.cli.redis;

import com.google.protobuf.ByteString;

/** Receives what a master's replication stream reveals. Called on that stream's thread. */
public interface ChangeListener {
  /** Whether this database is part of the migration. */
  boolean copies(int database);

  /** A client wrote to a database that is not part of the migration. */
  void otherDatabaseWritten(int database);

  /** A key may have been written or deleted. */
  void keyChanged(int database, ByteString key);

  void databaseFlushed(int database);

  /** Any key may have changed. */
  void unknownKeysChanged(String cause);

  /** A function library or a search index may have changed. */
  void definitionsChanged();

  /** A command, transaction or script used keys of several slots. */
  void multiSlotWrite(int database, String command);
}
