package io.flotilla.node.heap;

import java.util.Locale;

/** What a {@link Reservation} is for. The uses of a pool grow and wait independently. */
public enum MemoryUse {
  /** The sockets of a client port with TLS that are not admitted yet. */
  HANDSHAKES(Kind.URGENT),

  /** The same for the Raft and peer ports, which a burst of clients must not keep out. */
  PEER_HANDSHAKES(Kind.CLIENT),

  /** The same for the admin port. */
  ADMIN_HANDSHAKES(Kind.CLIENT),

  /** The fixed state of client connections. */
  CONNECTIONS(Kind.URGENT),

  /** Small requests of this node's clients, from their first byte until their reply. */
  REQUESTS(Kind.CLIENT),

  /** The same for large requests, which must not delay small ones. */
  LARGE_REQUESTS(Kind.CLIENT),

  /** The input of connections that cannot decode it yet. */
  PIPELINES(Kind.CLIENT),

  /** Small runs that other nodes have forwarded to this leader. */
  FORWARDED(Kind.CLIENT),

  /** The same for large runs. */
  LARGE_FORWARDED(Kind.CLIENT),

  /** Replies that are built or arriving, but not sent. */
  REPLIES(Kind.CLIENT),

  /** Results that wait for their origins. Two nodes would deadlock if these counted as replies. */
  RESULTS(Kind.CLIENT),

  /** Subscriptions, and the subscriber counts of other nodes. */
  SUBSCRIPTIONS(Kind.LASTING),

  /** Messages that are not delivered, or that are kept for disconnected nodes. */
  PUBSUB(Kind.CLIENT),

  /** The keys and prefixes of client-side caches. */
  TRACKING(Kind.CLIENT),

  /** Blocked clients. */
  WAITERS(Kind.STATE),

  /** Requests that wait for locks, which must not keep blocking commands out. */
  LOCK_WAITERS(Kind.STATE),

  /** The requests across shards that this node coordinates. */
  COORDINATION(Kind.CLIENT),

  /** The one such request that has the budget of a whole command. */
  LARGE_COORDINATION(Kind.CLIENT),

  /** The replicas' locks, copies and commit records. */
  LOCKS(Kind.STATE),

  /** The replies that replicas keep for resent commands. */
  KEPT_REPLIES(Kind.URGENT),

  /** The scripts that replicas and coordinators cache, and their empty scratch keyspaces. */
  SCRIPTS(Kind.CLIENT),

  /** The cluster's users, function libraries and index definitions, with their parsed forms. */
  METADATA(Kind.URGENT),

  /** SLOWLOG, COMMANDLOG, ACL LOG, and the lines that wait for monitors. */
  DIAGNOSTICS(Kind.CLIENT),

  /** The output of snapshots and slot exports that has not spilled to disk, and uploads. */
  SNAPSHOTS(Kind.CLIENT),

  /** The change records that the streams of Redis replicas have not received. */
  CHANGE_RECORDS(Kind.URGENT),

  /** The records that this node's streams receive and merge. Unlike those, none can be dropped. */
  CHANGE_MERGES(Kind.URGENT),

  /** The backlogs of those streams that have not spilled to disk. */
  REPLICA_BACKLOGS(Kind.CLIENT),

  /** The large values that imports and backups decode. */
  IMPORTS(Kind.CLIENT),

  /** The buffers and caches of search indexes. */
  INDEXING(Kind.CLIENT),

  /** The large documents that search indexes are adding or merging. */
  LARGE_DOCUMENTS(Kind.CLIENT),

  /** The results and cursors of searches. */
  SEARCH(Kind.STATE),

  /** The chunks of large commands, and their decoded copies. */
  APPLYING(Kind.COMPLETION);

  /** How much of the pool a use may take. */
  enum Kind {
    /** Work that a client starts may take half of what stays free, so a third of an idle pool. */
    CLIENT(0.5, 256),

    /** The same for work that fails without memory. Its minimum outlasts a burst of other work. */
    URGENT(0.5, 64),

    /** State that cannot wait for memory may take half of an idle pool. */
    STATE(1, 64),

    /** State that a client cannot do without, and that no retry would get, may take four fifths. */
    LASTING(4, 64),

    /** Work that completes accepted requests may take four fifths of an idle pool. */
    COMPLETION(4, 256);

    final double perFreeByte;

    /** It may hold this fraction of the heap even if nothing is free. */
    final int minimumFraction;

    Kind(double perFreeByte, int minimumFraction) {
      this.minimumFraction = minimumFraction;
      this.perFreeByte = perFreeByte;
    }
  }

  final Kind kind;

  MemoryUse(Kind kind) {
    this.kind = kind;
  }

  /** Its name in INFO, the status and metrics. */
  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }
}
