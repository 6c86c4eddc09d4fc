package io.flotilla.statemachine.changes;

import io.flotilla.statemachine.command.Command;

/** How a write command that has changed keys is repeated on a Redis replica. */
enum Propagation {
  /**
   * The new value and TTL of each changed key. This is right for any command, and is the default. A
   * command that is reproducible only for some inputs overrides it with {@code propagateIf}.
   */
  STATE,

  /** The command itself, which depends only on its arguments and keys, and which Redis 7.2 has. */
  COMMAND,

  /** The same with its floats in decimal form, because Valkey rejects hexadecimal ones. */
  FLOAT_COMMAND,

  /** The same for a command of the JSON module. */
  JSON_COMMAND,

  /** The same for a command of the Bloom module. */
  BLOOM_COMMAND,

  /** The same for a command that only Redis 8.8 has. */
  REDIS_8_STREAM_COMMAND,

  /**
   * The new value of a Top-K or t-digest, which has random state or depends on the order of
   * floating-point operations. For a large one, each write would cost its size, so the replica gets
   * the command, as it would from Redis, and its estimates can differ.
   */
  SKETCH,

  /** The absolute TTL of its key. */
  TTL,

  /** The value and absolute TTL of each changed hash field. */
  FIELDS,
  /** The same without the values, which have not changed. */
  FIELD_TTLS,

  /** The pop or move for the one key that had an element, without blocking. */
  POP,

  /** The new consumer group with its read position. */
  NEW_GROUP,

  /** The changed entries, consumers, pending entries and read positions of each stream. */
  STREAM;

  static Propagation of(Command command) {
    return switch (command.fullName()) {
      case "append", "setrange", "setbit", "bitfield", "mset", "pfadd", "pfmerge" -> COMMAND;
      case "incr", "incrby", "decr", "decrby" -> COMMAND;
      case "del", "unlink", "rename", "renamenx", "copy", "move" -> COMMAND;
      case "hset", "hmset", "hsetnx", "hdel", "hincrby" -> COMMAND;
      case "lpush", "rpush", "lpushx", "rpushx", "lpop", "rpop" -> COMMAND;
      case "linsert", "lrem", "lset", "ltrim", "lmove", "rpoplpush" -> COMMAND;
      case "sadd", "srem", "smove", "sinterstore", "sunionstore", "sdiffstore" -> COMMAND;
      case "zrem", "zpopmin", "zpopmax" -> COMMAND;
      case "zadd", "zincrby", "geoadd" -> FLOAT_COMMAND;
      case "xack", "xdel", "xsetid" -> COMMAND;
      case "xgroup|destroy", "xgroup|createconsumer", "xgroup|delconsumer" -> COMMAND;
      case "xnack", "xcfgset" -> REDIS_8_STREAM_COMMAND;
      case "expire", "pexpire", "expireat", "pexpireat", "persist", "getex" -> TTL;
      case "hexpire", "hpexpire", "hexpireat", "hpexpireat", "hpersist" -> FIELD_TTLS;
      case "hgetex", "hgetdel" -> FIELD_TTLS;
      case "hsetex", "hincrbyfloat" -> FIELDS;
      case "blpop", "brpop", "lmpop", "blmpop", "blmove", "brpoplpush" -> POP;
      case "bzpopmin", "bzpopmax", "zmpop", "bzmpop" -> POP;
      case "xgroup|create" -> NEW_GROUP;
      case "xadd", "xtrim", "xdelex", "xackdel", "xidmprecord" -> STREAM;
      case "xreadgroup", "xclaim", "xautoclaim", "xgroup|setid" -> STREAM;
      default ->
          switch (command.group()) {
            case "json" -> JSON_COMMAND;
            case "bf", "cf", "cms" -> BLOOM_COMMAND;
            case "topk", "tdigest" -> SKETCH;
            default -> STATE;
          };
    };
  }
}
