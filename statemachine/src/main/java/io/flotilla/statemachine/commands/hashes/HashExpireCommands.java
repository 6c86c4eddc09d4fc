package io.flotilla.statemachine.commands.hashes;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReadFunction;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.command.WriteFunction;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * HEXPIRE, HTTL, HPERSIST and their variants: hash field expiration from Redis 7.4.
 *
 * <p>Like a key, a field expires when the replicated clock reaches its expiration time. (In Redis
 * 7.4, only some commands see a field during its last millisecond.)
 */
final class HashExpireCommands {
  private static final String SINCE = "7.4.0";
  private static final int SECOND = 1000;
  private static final int MILLISECOND = 1;
  private static final String FIELDS = " FIELDS numfields field [field ...]";

  /** Bytes per expiration time in the table, excluding the field name. */
  private static final int EXPIRY_BYTES = 11;

  /** The steps for finding and changing one expiration time. */
  private static final int EXPIRY_STEPS = 48;

  /** The latest allowed expiration time of a field, in Unix milliseconds. Source: Redis. */
  private static final long MAX_EXPIRES_AT_MILLIS = 0xffff_ffff_ffffL >> 2;

  private static final Reply.Int NO_FIELD = new Reply.Int(-2);
  private static final Reply.Int NO_TTL = new Reply.Int(-1);
  private static final Reply.Int CONDITION_NOT_MET = Reply.ZERO;
  private static final Reply.Int SET = Reply.ONE;
  private static final Reply.Int REMOVED = new Reply.Int(2);

  private static final Reply.Error NEGATIVE =
      new Reply.Error("ERR invalid expire time, must be >= 0");
  private static final Reply.Error NO_FIELDS =
      new Reply.Error("ERR Mandatory argument FIELDS is missing or not at the right position");
  private static final Reply.Error NOT_POSITIVE =
      new Reply.Error("ERR Number of fields must be a positive integer");
  private static final Reply.Error NOT_ABOVE_ZERO =
      new Reply.Error("ERR Parameter `numFields` should be greater than 0");
  private static final Reply.Error COUNT_MISMATCH =
      new Reply.Error("ERR The `numfields` parameter must match the number of arguments");

  static List<CommandSpec> specs() {
    return List.of(
        setter("HEXPIRE key seconds", (c, a) -> expire(c, a, SECOND, c.nowMillis()))
            .summary("Sets a TTL in seconds on hash fields."),
        setter("HPEXPIRE key milliseconds", (c, a) -> expire(c, a, MILLISECOND, c.nowMillis()))
            .summary("Sets a TTL in milliseconds on hash fields."),
        setter("HEXPIREAT key unix-time-seconds", (c, a) -> expire(c, a, SECOND, 0))
            .summary("Makes hash fields expire at a Unix time in seconds."),
        setter("HPEXPIREAT key unix-time-milliseconds", (c, a) -> expire(c, a, MILLISECOND, 0))
            .summary("Makes hash fields expire at a Unix time in milliseconds."),
        getter("HTTL", (c, a) -> ttl(c, a, SECOND, c.nowMillis()))
            .summary("Reports the seconds left until hash fields expire."),
        getter("HPTTL", (c, a) -> ttl(c, a, MILLISECOND, c.nowMillis()))
            .summary("Reports the milliseconds left until hash fields expire."),
        getter("HEXPIRETIME", (c, a) -> ttl(c, a, SECOND, 0))
            .summary("Reports when hash fields expire, in Unix seconds."),
        getter("HPEXPIRETIME", (c, a) -> ttl(c, a, MILLISECOND, 0))
            .summary("Reports when hash fields expire, in Unix milliseconds."),
        write("HPERSIST key" + FIELDS, HashExpireCommands::hpersist)
            .since(SINCE)
            .complexity("O(N) for N fields")
            .flags(FAST)
            .summary("Clears the TTL of hash fields."));
  }

  private static CommandSpec setter(String syntaxPrefix, WriteFunction function) {
    return write(syntaxPrefix + " [NX | XX | GT | LT]" + FIELDS, function)
        .since(SINCE)
        .complexity("O(N) for N fields")
        .flags(DENYOOM, FAST);
  }

  private static CommandSpec getter(String name, ReadFunction function) {
    return read(name + " key" + FIELDS, function)
        .since(SINCE)
        .complexity("O(N) for N fields")
        .flags(FAST);
  }

  private HashExpireCommands() {}

  private enum Condition {
    NONE,
    NX,
    XX,
    GT,
    LT;

    boolean allows(long old, long expiresAt) {
      return switch (this) {
        case NONE -> true;
        case NX -> old < 0;
        case XX -> old >= 0;
        case GT -> old >= 0 && expiresAt > old;
        case LT -> old < 0 || expiresAt < old;
      };
    }
  }

  private static Reply expire(WriteContext context, Arguments arguments, int unit, long base) {
    byte[] key = arguments.at(1);
    HashValue hash = context.modify(key, DataType.HASH);
    long expiresAt = expiresAt(arguments, unit, base);
    Condition condition = Condition.NONE;
    for (Condition each : Condition.values()) {
      condition = each != Condition.NONE && arguments.is(3, each.name()) ? each : condition;
    }
    List<byte[]> fields = fields(arguments, condition == Condition.NONE ? 3 : 4, NOT_ABOVE_ZERO);
    List<Reply> replies = new ArrayList<>();
    if (hash == null) {
      fields.forEach(field -> replies.add(NO_FIELD));
      return Reply.array(replies);
    }
    reserveLookups(context, hash, fields);
    if (expiresAt > context.nowMillis()) {
      context.meter().store(fields.stream().mapToLong(HashExpireCommands::storedBytes).sum());
    }
    hash.enableFieldExpiry();
    int set = 0;
    int removed = 0;
    for (byte[] field : fields) {
      if (!hash.contains(field)) {
        replies.add(NO_FIELD);
      } else if (!condition.allows(hash.expiresAtMillis(field), expiresAt)) {
        replies.add(CONDITION_NOT_MET);
      } else if (expiresAt <= context.nowMillis()) {
        hash.remove(field);
        removed++;
        replies.add(REMOVED);
      } else {
        hash.expireAt(field, expiresAt);
        set++;
        replies.add(SET);
      }
    }
    if (set + removed > 0) {
      context.changed(key, hash, NotificationClass.HASH, removed > 0 ? "hdel" : "hexpire");
    }
    return Reply.array(replies);
  }

  /** Upper bound on the bytes for a field's expiration time. The table stores the name twice. */
  private static long storedBytes(byte[] field) {
    return (field.length + EXPIRY_BYTES) * 9L / 4;
  }

  private static void reserveLookups(
      ReadContext context, @Nullable HashValue hash, List<byte[]> fields) {
    HashCommands.reserveLookups(context, hash, fields.size());
    context.meter().work((long) EXPIRY_STEPS * fields.size());
  }

  private static long expiresAt(Arguments arguments, int unit, long base) {
    long time = arguments.integer(2);
    if (time < 0) {
      throw new CommandException(NEGATIVE);
    }
    if (time > MAX_EXPIRES_AT_MILLIS / unit || time * unit > MAX_EXPIRES_AT_MILLIS - base) {
      throw new CommandException(
          RedisErrors.invalidExpireTime(Ascii.text(arguments.at(0)).toLowerCase(Locale.ROOT)));
    }
    return time * unit + base;
  }

  /** Parses FIELDS, the field count and the fields, starting at the given argument index. */
  private static List<byte[]> fields(Arguments arguments, int index, Reply.Error notPositive) {
    if (!arguments.is(index, "FIELDS")) {
      throw new CommandException(NO_FIELDS);
    }
    if (index + 1 >= arguments.count()) {
      throw new CommandException(COUNT_MISMATCH);
    }
    long number = arguments.integer(index + 1, 1, Long.MAX_VALUE, notPositive);
    if (number != arguments.count() - index - 2) {
      throw new CommandException(COUNT_MISMATCH);
    }
    return Arrays.asList(arguments.all()).subList(index + 2, arguments.count());
  }

  private static Reply ttl(ReadContext context, Arguments arguments, int unit, long base) {
    HashValue hash = context.read(arguments.at(1), DataType.HASH);
    List<byte[]> fields = fields(arguments, 2, NOT_POSITIVE);
    reserveLookups(context, hash, fields);
    List<Reply> replies = new ArrayList<>();
    for (byte[] field : fields) {
      replies.add(expiresAt(hash, field, unit, base));
    }
    return Reply.array(replies);
  }

  private static Reply expiresAt(@Nullable HashValue hash, byte[] field, int unit, long base) {
    if (hash == null || !hash.contains(field)) {
      return NO_FIELD;
    }
    long expiresAt = hash.expiresAtMillis(field);
    return expiresAt < 0 ? NO_TTL : Reply.integer((expiresAt - base + unit - 1) / unit);
  }

  private static Reply hpersist(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    HashValue hash = context.modify(key, DataType.HASH);
    List<byte[]> fields = fields(arguments, 2, NOT_POSITIVE);
    reserveLookups(context, hash, fields);
    List<Reply> replies = new ArrayList<>();
    boolean changed = false;
    for (byte[] field : fields) {
      if (hash == null || !hash.contains(field)) {
        replies.add(NO_FIELD);
      } else if (hash.persist(field)) {
        changed = true;
        replies.add(SET);
      } else {
        replies.add(NO_TTL);
      }
    }
    if (changed && hash != null) {
      context.changed(key, hash, NotificationClass.HASH, "hpersist");
    }
    return Reply.array(replies);
  }
}
