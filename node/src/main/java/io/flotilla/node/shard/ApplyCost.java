package io.flotilla.node.shard;

import static io.flotilla.node.consensus.ReplicatedStateMachine.UNBOUNDED_COST;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.Set;

/**
 * Bounds the work of a batch from its commands alone; see {@code ReplicatedStateMachine.applyCost}.
 *
 * <p>Redis's "fast" flag is not enough for this. SPOP with a count, XADD with trimming and SETRANGE
 * with a large offset are fast only for some arguments and values. GET, HGET and HINCRBY may copy a
 * stored value of any size.
 */
final class ApplyCost {
  /** Commands whose work depends on their arguments, and at most logarithmically on the data. */
  static final Set<String> BOUNDED_COMMANDS =
      Set.of(
          "set",
          "setnx",
          "setex",
          "psetex",
          "incr",
          "incrby",
          "decr",
          "decrby",
          "exists",
          "expire",
          "expireat",
          "pexpire",
          "pexpireat",
          "persist",
          "ttl",
          "pttl",
          "hset",
          "hsetnx",
          "hmset",
          "lpush",
          "rpush",
          "sadd",
          "srem",
          "sismember",
          "zadd",
          "zincrby",
          "zrem",
          "zscore");

  /** Copying this many bytes, or handling this many arguments, costs about as much as a command. */
  private static final int BYTES_PER_UNIT = 1024;

  private static final int ARGUMENTS_PER_UNIT = 4;

  private static final int FIRST_SET_OPTION = 3;

  private ApplyCost() {}

  static int of(WriteBatch batch) {
    long cost = 0;
    for (BatchSlice slice : batch.slices) {
      if (slice.mayBeSlow) {
        return UNBOUNDED_COST;
      }
      for (int i = 0; i < slice.count; i++) {
        Request request = slice.requests[i];
        if (request.chunkedId != 0 || !isBounded(request)) {
          return UNBOUNDED_COST;
        }
        cost += 1 + request.argv().length / ARGUMENTS_PER_UNIT;
      }
    }
    return (int) Math.min(UNBOUNDED_COST, cost + batch.entryBytes / BYTES_PER_UNIT);
  }

  private static boolean isBounded(Request request) {
    String name = request.command().fullName();
    return BOUNDED_COMMANDS.contains(name)
        && !(name.equals("set") && readsStoredValue(request.argv()));
  }

  /** Whether SET copies or hashes the previous value, which may have any size. */
  private static boolean readsStoredValue(byte[][] argv) {
    for (int i = FIRST_SET_OPTION; i < argv.length; i++) {
      if (Ascii.equalsIgnoreCase(argv[i], "GET")
          || Ascii.equalsIgnoreCase(argv[i], "IFDEQ")
          || Ascii.equalsIgnoreCase(argv[i], "IFDNE")) {
        return true;
      }
    }
    return false;
  }
}
