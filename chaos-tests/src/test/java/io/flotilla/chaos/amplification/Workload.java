package io.flotilla.chaos.amplification;

import io.flotilla.testing.amplification.Case;
import java.util.List;

/**
 * The kinds of clients in a {@link MemoryEpisode}. Commands are separated by {@code ;}, and these
 * words are replaced:
 *
 * <pre>
 *   $key       a key on one of three shards, which the load's clients share
 *   $other     such a key on the next shard
 *   $new       a key beside $key that no request has named yet
 *   $names     many such keys, whose names have the load's size in total
 *   $long      a key on the first shard, whose name has the load's size
 *   $value     a value of the load's size
 *   $eighth    a value of an eighth of that
 *   $pattern   an ACL key pattern of the load's size
 *   $source    a script of the load's size that no request has sent yet
 *   $library   a function library of up to that size, with much code
 *   $echo, $copy, $hold    the scripts below
 * </pre>
 *
 * A command that starts with {@code 8x} is sent eight times.
 */
enum Workload {
  OVERWRITE(Sizes.ANY, "", "SET $key $value"),
  CREATE(Sizes.ANY, "", "SET $new $value"),
  GET(Sizes.ANY, "SET $key $value", "GET $key"),
  COPIED_READ(Sizes.ANY, "SET $key $value", "GETRANGE $key 1 -1"),
  DUMP(Sizes.ANY, "8x RPUSH $key $eighth", "DUMP $key"),
  ELEMENTS(Sizes.SMALL, "8x RPUSH $key $names", "LRANGE $key 0 -1"),
  EXCHANGE(Sizes.ANY, "", "SET $key $value GET"),
  STREAM(Sizes.ANY, "", "XADD $key MAXLEN 2 * f $value; XRANGE $key - +"),
  ECHO(Sizes.ANY, "", "ECHO $value"),
  TRANSACTION(Sizes.ANY, "", "MULTI; 8x SET $key $eighth; GET $key; EXEC"),
  OPEN_TRANSACTION(Sizes.ANY, "", "MULTI", "SET $key $value", ""),
  WATCH(Sizes.SMALL, "", "WATCH $names"),
  SCRIPT(Sizes.ANY, "", "EVAL $echo 1 $key $value"),
  SCRIPT_READ(Sizes.ANY, "SET $key $value", "EVAL $copy 1 $key"),
  WRITE_ACROSS(Sizes.ANY, "", "MSET $key $value $other 1"),
  READ_ACROSS(Sizes.ANY, "SET $key $value", "MGET $key $other"),
  COPY_ACROSS(Sizes.ANY, "8x RPUSH $key $eighth", "COPY $key $other REPLACE"),
  TRANSACTION_ACROSS(
      Sizes.ANY, "SET $key $value", "MULTI; SETBIT $key 1 1; GET $key; SET $other $value; EXEC"),
  LOCKED_KEYS(Sizes.ANY, "", "", "SET $key $value", "EVAL $hold 2 $key $other"),
  MESSAGES(Sizes.ANY, "", "SUBSCRIBE channel", "", "PUBLISH channel $value"),
  PUBLISH(Sizes.ANY, "", "", "PUBLISH news $value", "SUBSCRIBE news"),
  SUBSCRIPTIONS(Sizes.SMALL, "", "SUBSCRIBE $names"),
  TRACKING(Sizes.SMALL, "", "HELLO 3; CLIENT TRACKING ON", "MGET $names", ""),
  BLOCKED(Sizes.SMALL, "", "BLPOP $names 0"),
  BLOCKED_MOVE(Sizes.SMALL, "", "BLMOVE " + Case.TAG + "missing $long LEFT LEFT 0"),
  BEHIND_BLOCKED(Sizes.SMALL, "", "BLPOP $new 0", "ECHO $value", ""),
  NODE_REPLY(Sizes.SMALL, "", "COMMAND DOCS"),
  NAMES(Sizes.NAME, "", "CLIENT SETNAME $value; CLIENT SETINFO lib-name $value", "", "CLIENT LIST"),
  NEW_SCRIPTS(Sizes.SCRIPT, "", "EVAL $source 1 $key"),
  LIBRARIES(Sizes.SCRIPT, "", "FUNCTION LOAD REPLACE $library"),
  USERS(Sizes.RULES, "", "ACL SETUSER $new $pattern"),
  LOGGED(
      Sizes.SMALL,
      "CONFIG SET commandlog-request-larger-than 1 commandlog-large-request-max-len 1000000"
          + " slowlog-entry-max-string-len 65536",
      "ECHO $value"),
  /** Redis replicas that never read, whatever the pace. */
  REPLICA(Sizes.ANY, "", "", "PSYNC ? -1", "SETRANGE $key 0 $value"),
  IDLE(Sizes.SMALL, "", ""),
  SERVED(Sizes.ANY, "", "", "XREAD BLOCK 0 STREAMS $key $", "XADD $key MAXLEN 1 * f $value"),
  SEARCH(
      Sizes.SMALL,
      "FT.CREATE index SCHEMA t TEXT g TAG; 8x HSET $new t $value",
      "",
      "FT.SEARCH index * LIMIT 0 1000; FT.AGGREGATE index * LOAD * SORTBY 1 @t WITHCURSOR COUNT 1",
      "HSET $new t $value g $new"),

  /** One of the costliest forms of a command, from the table of the amplification tests. */
  FORM(Sizes.SMALL, "", "");

  static final String ECHO_SCRIPT = "redis.call('SET', KEYS[1], ARGV[1]) return ARGV[1]";
  static final String COPY_SCRIPT =
      "redis.call('SETBIT', KEYS[1], 1, 1) return redis.call('GET', KEYS[1])";

  /** Keeps its keys locked until it reaches a limit. */
  static final String HOLD_SCRIPT =
      "redis.call('SET', KEYS[2], 1) while true do redis.call('EXISTS', KEYS[1]) end";

  /** The largest size of a load. */
  enum Sizes {
    NAME(4 << 10),
    RULES(60 << 10),
    SCRIPT(256 << 10),
    SMALL(1 << 20),
    ANY(Integer.MAX_VALUE);

    final int maxBytes;

    Sizes(int maxBytes) {
      this.maxBytes = maxBytes;
    }
  }

  final Sizes sizes;

  /** Runs once for each shard. */
  final String setup;

  /** Runs once on each connection. */
  final String opening;

  final String repeated;

  /** One further client at each node repeats this, and reads at once. */
  final String counterpart;

  Workload(Sizes sizes, String setup, String repeated) {
    this(sizes, setup, "", repeated, "");
  }

  Workload(Sizes sizes, String setup, String opening, String repeated, String counterpart) {
    this.sizes = sizes;
    this.setup = setup;
    this.opening = opening;
    this.repeated = repeated;
    this.counterpart = counterpart;
  }

  /** Whether the cluster port rejects it. */
  boolean needsPlainPort() {
    return List.of(setup, repeated, counterpart).toString().contains("$other") || this == SEARCH;
  }
}
