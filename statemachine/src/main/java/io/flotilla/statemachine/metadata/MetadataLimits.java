package io.flotilla.statemachine.metadata;

/**
 * Limits of the metadata. Every replica must enforce the same ones, so they are constants of the
 * feature level, not settings.
 */
public final class MetadataLimits {
  private MetadataLimits() {}

  /** Redis Cluster's number of slots. */
  public static final int SLOTS = 16384;

  /** Redis Cluster's recommended maximum cluster size. Every view is built over all nodes. */
  public static final int MAX_NODES = 1000;

  /** Allows each node to lead one shard, and keeps shard numbers well within 16 bits. */
  public static final int MAX_SHARDS = 1000;

  /**
   * Voters of one shard. Each additional one costs a copy and slows the quorum; five survive two
   * failures.
   */
  public static final int MAX_REPLICAS = 7;

  /**
   * Voters of the metadata group (docs/internals/cluster.md#metadata-group: three to five), plus
   * one while a voter is being replaced.
   */
  public static final int MAX_METADATA_VOTERS = 6;

  /** Bytes of a node's, user's, library's or setting's name: shown in tables and log lines. */
  public static final int MAX_NAME_BYTES = 128;

  /** Bytes of a setting's value or a user's rules: both are copied into every view. */
  public static final int MAX_VALUE_BYTES = 64 * 1024;

  /**
   * Total bytes of all function libraries. They are replicated in one entry, which must fit in any
   * node's log. Typical libraries have a few KiB.
   */
  public static final int MAX_LIBRARY_BYTES = 1024 * 1024;

  /**
   * Number of function libraries. A starting replica runs the top level of each, for up to 10 ms
   * apiece.
   */
  public static final int MAX_LIBRARIES = 256;

  /**
   * Number of deleted library names that are remembered, for clients that are still sending the
   * deletion to the other nodes.
   */
  public static final int MAX_DELETED_LIBRARIES = 64;

  /** Search indexes. Every replica has a directory for each. */
  public static final int MAX_SEARCH_INDEXES = 1024;

  /** The same below {@code FeatureLevel.MANY_INDEXES}. */
  static final int MAX_SEARCH_INDEXES_AT_LEVEL_5 = 128;

  /** Aliases of all search indexes together. */
  public static final int MAX_SEARCH_ALIASES = 1024;

  /** Bytes of an index's name or alias. Some libraries derive it from a qualified class name. */
  public static final int MAX_SEARCH_NAME_BYTES = 1024;

  /**
   * Total bytes of all index definitions. They may be replicated in one entry, like the libraries,
   * and are part of every metadata record in an archive. A typical definition has less than 1 KiB.
   */
  public static final int MAX_SEARCH_BYTES = 1024 * 1024;

  /** Changes of the search indexes that are remembered, for requesters whose reply was lost. */
  public static final int MAX_SEARCH_CHANGES = 64;

  /**
   * Number of settings, users and libraries, each. Far above normal use, and low enough to keep
   * snapshots small.
   */
  public static final int MAX_OBJECTS = 10_000;

  /**
   * Concurrent migrations. Each is driven independently, and each batch of slots is one migration.
   */
  public static final int MAX_MIGRATIONS = 1000;

  /**
   * Number of ended migration ids that are remembered to reject their reuse. Ids are random, so
   * older ones are unlikely to recur.
   */
  public static final int MAX_ENDED_MIGRATIONS = 4096;

  /** Bytes of a migration's id. */
  public static final int MAX_MIGRATION_ID_BYTES = 64;

  /** Concurrent operations. */
  public static final int MAX_OPERATIONS = 1000;

  /** Ended operations that are still shown. */
  public static final int MAX_ENDED_OPERATIONS = 100;
}
