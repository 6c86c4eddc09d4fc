package io.flotilla.node.proposal;

import java.util.List;

/** The caches that this node's clients keep, as shards see them. On any shard's loop. */
public interface ClientCaches {
  /** In place of a client's number: another node's client, or the shard itself. */
  long NOBODY = 0;

  /** What was done with a key. */
  enum Use {
    /** It was read by a client that keeps the reply. */
    READ,
    /** The client has changed it. */
    WRITTEN,
    /** Its time was over or its room was needed, which is no client's doing. */
    EXPIRED
  }

  /** A key, and what was done with it. */
  @SuppressWarnings("ArrayRecordComponent") // never compared
  record KeyUse(Use use, byte[] key) {}

  /** Whether any client keeps one. */
  boolean anyIsKept();

  /**
   * What one command, transaction or script has done, in order.
   *
   * @param asLeader whether this node proposed it
   */
  void used(GroupId shard, boolean asLeader, long client, List<KeyUse> uses);

  /**
   * Any key of the shard may have changed, or may change unseen from now on.
   *
   * @param asLeader whether this node spoke for the shard until now
   */
  void voided(GroupId shard, boolean asLeader);
}
