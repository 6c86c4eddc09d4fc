package io.flotilla.statemachine.command;

import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.rdb.DumpPayload;
import io.flotilla.statemachine.rdb.PayloadFormats;

/**
 * Feature levels, which define what a cluster's logs and snapshots may contain and how it is
 * interpreted.
 *
 * <p>A cluster starts at the newest level that its nodes' version supports, and stays there until
 * an operator raises it. Until then, the previous version can read everything that is written.
 * Anything that an older version would not recognize, or would execute differently, therefore needs
 * a newer level:
 *
 * <ul>
 *   <li>a write command declares the level that introduced it in its {@link CommandSpec#level
 *       spec}, and is unknown below it;
 *   <li>a command with new behavior checks the level ({@link ReadContext#featureLevel});
 *   <li>new entry types are proposed, and new fields of entries and snapshots are written, only
 *       from their level on.
 * </ul>
 *
 * <p>A level can be extended until it is released, and never changes afterward.
 */
public final class FeatureLevel {
  /** The level of every command spec that does not declare one. */
  public static final int FIRST = 1;

  /** From this level on, commands can block their clients. */
  public static final int BLOCKING = 2;

  /** From this level on, there are scripts and function libraries. */
  public static final int SCRIPTS = 2;

  /** From this level on, the metadata holds ACL users. */
  public static final int ACL_USERS = 2;

  /** From this level on, slots can move between shards. */
  public static final int SLOT_MOVES = 2;

  /** From this level on, nodes, shards and replicas can be added and removed. */
  public static final int TOPOLOGY_CHANGES = 2;

  /** From this level on, a large command is replicated in several entries. */
  public static final int CHUNKED_COMMANDS = 2;

  /** From this level on, maxmemory-policy takes effect. */
  public static final int EVICTION = 2;

  /** From this level on, every node can prove that it knows the cluster secret. */
  public static final int PEER_AUTHENTICATION = 2;

  /** From this level on, every node reports its replicas' applied indexes. */
  public static final int PROGRESS_REPORTS = 2;

  /** From this level on, hash-max-listpack-entries has Redis's default. */
  public static final int LARGER_COMPACT_HASHES = 2;

  /** From this level on, RANDOMKEY picks keys uniformly. */
  public static final int UNIFORM_RANDOMKEY = 2;

  /** From this level on, every kind of entry serves the blocked clients whose keys it changed. */
  public static final int SERVE_AFTER_EVERY_ENTRY = 3;

  /** From this level on, RESTORE has the option APPEND, with which imports load large streams. */
  public static final int RESTORE_APPEND = 3;

  /** From this level on, a batch carries a budget, and every command is metered. */
  public static final int ENTRY_BUDGET = 3;

  /** From this level on, MEMORY USAGE and XINFO STREAM reply the same after a restore. */
  public static final int SIZES_BY_CONTENT = 3;

  /** From this level on, every node reports its health to the others. */
  public static final int HEALTH_REPORTS = 3;

  /** From this level on, a node's logs may depend on its journal after a crash. */
  public static final int JOURNAL = 3;

  /** From this level on, the commands, options and replies are those of Redis 8 and Valkey 9. */
  public static final int REDIS_8 = 3;

  /** From this level on, nodes forward plain clients' commands, and there are 16 databases. */
  public static final int PLAIN_CLIENTS = 3;

  /**
   * From this level on, a reply also reserves the memory of its copy in a script or at an origin.
   */
  public static final int REPLY_COPIES = 4;

  /** From this level on, a plain client gets an error for whatever a split makes incomplete. */
  public static final int SPLIT_CHECKS = 4;

  /** From this level on, EVAL_RO caches its script, and plain clients see one script cache. */
  public static final int SHARED_SCRIPTS = 4;

  /** From this level on, leaders mark the writes of scripts for client-side caches. */
  public static final int TRACKED_SCRIPT_WRITES = 4;

  /** From this level on, the cluster stores the replica count that it was initialized with. */
  public static final int TARGET_REPLICAS = 4;

  /** From this level on, the operator can name a zone for the shards' leaders. */
  public static final int LEADER_ZONE = 4;

  /** From this level on, the target of a live migration records it and rejects client writes. */
  public static final int LIVE_MIGRATIONS = 4;

  /** From this level on, the entry of a transaction has the node commands that affect it. */
  public static final int NODE_COMMANDS_IN_ENTRY = 4;

  /** From this level on, the leader records the replies that differ between replicas. */
  public static final int RECORDED_REPLIES = 4;

  /** From this level on, nodes exchange subscriber counts, and scripts can list channels. */
  public static final int SHARED_SUBSCRIPTIONS = 4;

  /** From this level on, small keys are counted at the size that they have in a page. */
  public static final int PACKED_SIZES = 4;

  /** From this level on, an unseeded math.random has 64 bits of state instead of 32. */
  public static final int LONGER_LUA_SEEDS = 4;

  /** From this level on, batches have microseconds, and each script or transaction its own TIME. */
  public static final int MICROSECOND_TIME = 4;

  /** From this level on, leaders report the execution times of a transaction's commands. */
  public static final int COMMAND_TIMES = 4;

  /** From this level on, forwarded reads carry the term of their origin's replica. */
  public static final int ORIGIN_TERMS = 4;

  /** From this level on, XADD IDMPAUTO derives the same idempotent ID as Redis. */
  public static final int REDIS_IDMPAUTO = 4;

  /**
   * From this level on, OBJECT, integers in DUMP and the order of hash fields with TTLs are as in
   * Redis 8.
   */
  public static final int REDIS_8_ENCODINGS = 4;

  /** From this level on, a string can grow to 512 MiB, and a slot move sends it in parts. */
  public static final int LONGER_STRINGS = 4;

  /** From this level on, SCAN has no fixed limit on COUNT, and a cursor may start with spaces. */
  public static final int REDIS_8_SCANS = 4;

  /** From this level on, SORT accepts patterns that stay in its key's slot at every port. */
  public static final int SORT_IN_SLOT = 4;

  /** From this level on, only the changes that Redis signals abort a WATCH. */
  public static final int EXACT_WATCH = 4;

  /** From this level on, a batch or a forwarded run can depend on earlier ones in flight. */
  public static final int CHAINED_WRITES = 4;

  /** From this level on, a script's Lua values may take 256 MiB instead of 512 MiB. */
  public static final int SMALLER_SCRIPT_HEAP = 4;

  /** From this level on, a transaction is charged for the results that its commands discard. */
  public static final int DISCARDED_RESULTS = 4;

  /** SAVE, SYNC, REPLICAOF and related commands exist, and nodes record their replica ports. */
  public static final int OPERATOR_TOOLS = 4;

  /** From this level on, there are JSON documents. */
  public static final int JSON = 4;

  /**
   * From this level on, there are Bloom and cuckoo filters, and the CMS, TOPK and TDIGEST types.
   */
  public static final int PROBABILISTIC_TYPES = 4;

  /** From this level on, RESTORE has the option STAGED, with which imports load module values. */
  public static final int RESTORE_STAGED = 4;

  /** From this level on, a request may use keys on several shards. */
  public static final int CROSS_SHARD_TRANSACTIONS = 4;

  /** From this level on, XREADGROUP needs the right slots even if a name in it is STREAMS. */
  public static final int GROUP_READ_KEYS = 4;

  /** From this level on, logs can be archived, and record their dependencies on each other. */
  public static final int ARCHIVE = 4;

  /** From this level on, a transaction across shards has one time on all of them. */
  public static final int TRANSACTION_TIME = 5;

  /** From this level on, a plain client's script that needs another shard is undone and rerun. */
  public static final int UNDECLARED_KEYS = 5;

  /** From this level on, imports send packed values, which replicas store without decoding. */
  public static final int BULK_LOADS = 5;

  /** From this level on, a coordinator fetches only the parts of values that a command reads. */
  public static final int PARTIAL_VALUES = 5;

  /** From this level on, one entry can withdraw several blocked clients. */
  public static final int SHARED_WITHDRAWALS = 5;

  /** From this level on, a LOCK can take single databases or yield, and a read need not wait. */
  public static final int ISOLATED_WAITS = 5;

  /**
   * From this level on, coordinators predict the replies of scripts, and run requests in groups.
   */
  public static final int SHARED_ROUNDS = 5;

  /** From this level on, a leader reports to an origin that its run waits for a lock. */
  public static final int LOCK_WAIT_REPORTS = 5;

  /** From this level on, a request across shards can list and flush keys, and sort by patterns. */
  public static final int UNNAMED_KEYS = 5;

  /** From this level on, reads can use leases, because every new leader waits for them to end. */
  public static final int LOCAL_READS = 5;

  /** From this level on, payloads may have any RDB version, and the listpacks of Redis 8.8. */
  public static final int NEWER_PAYLOADS = 5;

  /** From this level on, the metadata can define search indexes. */
  public static final int SEARCH = 5;

  /** From this level on, an archive's URL can select encryption and virtual-hosted addressing. */
  public static final int S3_OPTIONS = 5;

  /** From this level on, a command that may run on a full heap fails if it would add data there. */
  public static final int CHECKED_GROWTH = 6;

  /** From this level on, the size of the script cache follows the entries' budgets. */
  public static final int SIZED_SCRIPT_CACHE = 6;

  /** From this level on, a new cluster's settings have a version, so each change can compare it. */
  public static final int INITIAL_SETTINGS_VERSION = 6;

  /** From this level on, a node can report that it is delayed, or backs off after a fault. */
  public static final int FITNESS_BACKOFF = 6;

  /** From this level on, a group checks each member's watched keys, and finds the locked ones. */
  public static final int INDEPENDENT_MEMBERS = 6;

  /** From this level on, {@code flotilla leave} can stop client writes. */
  public static final int LEAVING = 6;

  /** From this level on, a script goes to its coordinator before it is too large to be undone. */
  public static final int EARLY_REDIRECTION = 6;

  /**
   * From this level on, a listing waits for the locks of its database, so a request across shards
   * can have its reply before its COMMITs.
   */
  public static final int LISTINGS_WAIT = 6;

  /**
   * More search indexes, changes that name the others by ID, longer vectors, payloads, FT.ALTER and
   * FT.DEL.
   */
  public static final int MANY_INDEXES = 6;

  /** From this level on, a search takes several rounds: for statistics, rows and their content. */
  public static final int SEARCH_ROUNDS = 6;

  /** From this level on, every node keeps change records on request, so PSYNC is available. */
  public static final int REDIS_REPLICAS = 6;

  /** From this level on, RESTORE and FUNCTION RESTORE accept a payload whose checksum is 0. */
  public static final int OPTIONAL_CHECKSUMS = 6;

  /**
   * From this level on, LOCK and DECIDE are charged for the locks and effects that they examine.
   */
  public static final int METERED_STEPS = 6;

  /** From this level on, an entry can set the replicated clock back. */
  public static final int CLOCK_RESET = 7;

  /** A node that supports this level reads flotilla-replica-reads from the cluster's settings. */
  public static final int SHARED_REPLICA_READS = 7;

  /** From this level on, maxmemory-policy accepts the LRM policies. */
  public static final int LRM_POLICIES = 7;

  /** From this level on, a NaN in a script can be positive. */
  public static final int SIGNED_NANS = 7;

  /** From this level on, a script or a transaction that exceeds a limit is undone. */
  public static final int WHOLE_REQUESTS = 7;

  /** From this level on, DUMP keeps the times of stream consumers, and RESTORE can set them. */
  public static final int CONSUMER_TIMES = 7;

  /** From this level on, measuring a script's memory keeps the values that a call is passing. */
  public static final int SAFE_LUA_MEASUREMENT = 7;

  /** From this level on, listings and searches prove that they show no part of a transaction. */
  public static final int WHOLE_LISTINGS = 7;

  /** From this level on, a request is charged for the empty slots in which it stores a key. */
  public static final int CHARGED_SLOTS = 7;

  /** Takeovers, cut-overs between clusters, and the enforced table of a migration's states. */
  public static final int STANDBYS = 7;

  /** FUNCTION LOAD rejects a library whose top level uses {@code _G}, as Redis does. */
  public static final int PORTABLE_LIBRARIES = 7;

  /** The newest level that this version supports. */
  public static final int NEWEST = 7;

  private FeatureLevel() {}

  /** The length that a string can grow to at this level. */
  public static int maxStringLength(int level) {
    return level >= LONGER_STRINGS ? StringValue.MAX_LENGTH : StringValue.LEVEL_3_MAX_LENGTH;
  }

  /** The payloads that RESTORE accepts at this level. */
  public static PayloadFormats payloadFormats(int level) {
    if (level >= NEWER_PAYLOADS) {
      return PayloadFormats.ANY_VERSION;
    }
    if (level >= LONGER_STRINGS) {
      return PayloadFormats.WITH_LONGER_STRINGS;
    }
    return level >= REDIS_8 ? PayloadFormats.UP_TO_REDIS_8_8 : PayloadFormats.UP_TO_REDIS_7_4;
  }

  /** Whether FUNCTION RESTORE accepts a payload's version and checksum at this level. */
  public static boolean acceptsLibraryFooter(int level, byte[] payload) {
    return DumpPayload.hasValidFooter(
        payload,
        payload.length,
        payloadFormats(Math.max(level, REDIS_8)),
        level >= OPTIONAL_CHECKSUMS);
  }
}
