package io.flotilla.statemachine.command;

import io.flotilla.statemachine.keyspace.Databases;

/** The state that a shard command uses, which determines the shards that must run it. */
public enum Coverage {
  /** The keys in its arguments. Every command without keys must declare another coverage. */
  NAMED_KEYS,
  /** All keys of the slot in its second argument. */
  NAMED_SLOT,
  /** The two databases in its arguments. */
  NAMED_DATABASES,
  /** All keys of the selected database. */
  DATABASE,
  /** All keys of all databases. */
  ALL_DATABASES,
  /** No keys, but state that may differ between shards. */
  ALL_SHARDS,
  /** No keys, and any one shard can reply. */
  ANY_SHARD;

  /** Whether it uses all keys of database 0 when this database is selected. */
  public boolean includesDatabase0(int selected) {
    return this == ALL_DATABASES || (this == DATABASE && selected == 0);
  }

  /** One bit for each database whose unnamed keys it uses when this database is selected. */
  public int databases(int selected) {
    return this == ALL_DATABASES ? (1 << Databases.COUNT) - 1 : 1 << selected;
  }

  /** Whether it uses whichever keys the shard owns, and so depends on the shard's slots. */
  public boolean hasUnnamedKeys() {
    return switch (this) {
      case NAMED_SLOT, DATABASE, ALL_DATABASES -> true;
      case NAMED_KEYS, NAMED_DATABASES, ALL_SHARDS, ANY_SHARD -> false;
    };
  }
}
