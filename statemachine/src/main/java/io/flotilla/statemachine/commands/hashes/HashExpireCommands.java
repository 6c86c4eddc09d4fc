package io.flotilla.statemachine.commands.hashes;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.commands.hashes.FieldTtls.MILLISECOND;
import static io.flotilla.statemachine.commands.hashes.FieldTtls.SECOND;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReadFunction;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.command.WriteFunction;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * HEXPIRE, HTTL, HPERSIST and their variants: hash field expiration from Redis 7.4.
 *
 * <p>Like a key, a field expires when the replicated clock reaches its expiration time. (In Redis
 * 7.4, only some commands see a field during its last millisecond.)
 */
final class HashExpireCommands {
  private static final String SINCE = "7.4.0";

  private static final Reply.Int NO_FIELD = new Reply.Int(-2);
  private static final Reply.Int NO_TTL = new Reply.Int(-1);
  private static final Reply.Int CONDITION_NOT_MET = Reply.ZERO;
  private static final Reply.Int SET = Reply.ONE;
  private static final Reply.Int REMOVED = new Reply.Int(2);

  private static final Reply.Error NOT_ABOVE_ZERO =
      new Reply.Error("ERR Parameter `numFields` should be greater than 0");
  private static final Reply.Error FIELDS_INCOMPLETE =
      new Reply.Error("ERR FIELDS requires at least numfields and one field argument");
  private static final Reply.Error SEVERAL_CONDITIONS =
      new Reply.Error("ERR Multiple condition flags specified");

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
            .tips("nondeterministic_output")
            .summary("Reports the seconds left until hash fields expire."),
        getter("HPTTL", (c, a) -> ttl(c, a, MILLISECOND, c.nowMillis()))
            .tips("nondeterministic_output")
            .summary("Reports the milliseconds left until hash fields expire."),
        getter("HEXPIRETIME", (c, a) -> ttl(c, a, SECOND, 0))
            .summary("Reports when hash fields expire, in Unix seconds."),
        getter("HPEXPIRETIME", (c, a) -> ttl(c, a, MILLISECOND, 0))
            .summary("Reports when hash fields expire, in Unix milliseconds."),
        write("HPERSIST key" + FieldArguments.SYNTAX, HashExpireCommands::hpersist)
            .since(SINCE)
            .complexity("O(N) for N fields")
            .flags(FAST)
            .summary("Clears the TTL of hash fields."));
  }

  private static CommandSpec setter(String syntaxPrefix, WriteFunction function) {
    return write(syntaxPrefix + " [NX | XX | GT | LT]" + FieldArguments.SYNTAX, function)
        .since(SINCE)
        .complexity("O(N) for N fields")
        .flags(DENYOOM, FAST);
  }

  private static CommandSpec getter(String name, ReadFunction function) {
    return read(name + " key" + FieldArguments.SYNTAX, function)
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

    static Condition at(Arguments arguments, int index) {
      for (Condition each : values()) {
        if (each != NONE && arguments.is(index, each.name())) {
          return each;
        }
      }
      return NONE;
    }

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

  /** The arguments of HEXPIRE after the time. */
  private record Options(Condition condition, List<byte[]> fields) {
    /** Parses them as Redis 7.4 does: a condition may only precede the fields. */
    static Options inOrder(Arguments arguments) {
      Condition condition = Condition.at(arguments, 3);
      int index = condition == Condition.NONE ? 3 : 4;
      return new Options(condition, FieldArguments.toEnd(arguments, index, NOT_ABOVE_ZERO));
    }

    /** Parses them as Redis 8 does. */
    static Options inAnyOrder(Arguments arguments) {
      Condition condition = Condition.NONE;
      boolean conflicting = false;
      List<byte[]> fields = List.of();
      int i = 3;
      while (i < arguments.count()) {
        Condition given = Condition.at(arguments, i);
        if (given != Condition.NONE) {
          conflicting |= condition != Condition.NONE && condition != given;
          condition = given;
          i++;
        } else if (!arguments.is(i, "FIELDS")) {
          throw FieldArguments.unknown(arguments, i);
        } else if (!fields.isEmpty()) {
          throw new CommandException(FieldArguments.REPEATED);
        } else if (i + 2 >= arguments.count()) {
          throw new CommandException(FIELDS_INCOMPLETE);
        } else {
          fields = FieldArguments.counted(arguments, i + 1, 1, NOT_ABOVE_ZERO);
          i += 2 + fields.size();
        }
      }
      if (fields.isEmpty()) {
        throw new CommandException(FieldArguments.MISSING);
      }
      if (conflicting) {
        throw new CommandException(SEVERAL_CONDITIONS);
      }
      return new Options(condition, fields);
    }
  }

  private static Reply expire(WriteContext context, Arguments arguments, int unit, long base) {
    byte[] key = arguments.at(1);
    HashValue hash = context.modify(key, DataType.HASH);
    long expiresAt = FieldTtls.expiresAt(arguments, 2, unit, base);
    Options options =
        context.featureLevel() >= FeatureLevel.REDIS_8
            ? Options.inAnyOrder(arguments)
            : Options.inOrder(arguments);
    List<byte[]> fields = options.fields();
    List<Reply> replies = new ArrayList<>();
    if (hash == null) {
      fields.forEach(field -> replies.add(NO_FIELD));
      return Reply.array(replies);
    }
    FieldTtls.reserveLookups(context, hash, fields);
    if (expiresAt > context.nowMillis()) {
      FieldTtls.reserveStorage(context, fields);
    }
    hash.enableFieldExpiry();
    List<byte[]> changed = new ArrayList<>();
    for (byte[] field : fields) {
      if (!hash.contains(field)) {
        replies.add(NO_FIELD);
      } else if (!options.condition().allows(hash.expiresAtMillis(field), expiresAt)) {
        replies.add(CONDITION_NOT_MET);
      } else if (expiresAt <= context.nowMillis()) {
        hash.remove(field);
        changed.add(field);
        replies.add(REMOVED);
      } else {
        FieldTtls.expireAt(context, hash, field, expiresAt);
        changed.add(field);
        replies.add(SET);
      }
    }
    if (!changed.isEmpty()) {
      context.fieldsChanged(
          key, hash, expiresAt <= context.nowMillis() ? "hdel" : "hexpire", changed);
    }
    return Reply.array(replies);
  }

  private static Reply ttl(ReadContext context, Arguments arguments, int unit, long base) {
    HashValue hash = context.read(arguments.at(1), DataType.HASH);
    List<byte[]> fields = FieldArguments.afterKey(arguments);
    FieldTtls.reserveLookups(context, hash, fields);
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
    List<byte[]> fields = FieldArguments.afterKey(arguments);
    FieldTtls.reserveLookups(context, hash, fields);
    List<Reply> replies = new ArrayList<>();
    List<byte[]> changed = new ArrayList<>();
    for (byte[] field : fields) {
      if (hash == null || !hash.contains(field)) {
        replies.add(NO_FIELD);
      } else if (FieldTtls.persist(context, hash, field)) {
        changed.add(field);
        replies.add(SET);
      } else {
        replies.add(NO_TTL);
      }
    }
    if (!changed.isEmpty() && hash != null) {
      context.fieldsChanged(key, hash, "hpersist", changed);
    }
    return Reply.array(replies);
  }
}
