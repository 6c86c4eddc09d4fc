package io.flotilla.statemachine.commands.hashes;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.ReplyElements;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.command.WriteFunction;
import io.flotilla.statemachine.commands.hashes.FieldOptions.Existence;
import io.flotilla.statemachine.commands.hashes.FieldOptions.Ttl;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.HashValue;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** HGETDEL, HGETEX and HSETEX: read or write fields, and delete them or change their TTLs. */
final class HashCompoundCommands {
  private static final String TIMES =
      "EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds";

  static List<CommandSpec> specs() {
    return List.of(
        spec("HGETDEL key" + FieldArguments.SYNTAX, HashCompoundCommands::hgetdel)
            .summary("Reads hash fields and removes them; an empty hash is deleted.")
            .keyFlags(RW, ACCESS, DELETE),
        spec(
                "HGETEX key [" + TIMES + " | PERSIST]" + FieldArguments.SYNTAX,
                HashCompoundCommands::hgetex)
            .summary("Reads hash fields and sets or clears their TTL.")
            .keyFlags(RW, ACCESS, UPDATE),
        spec(
                "HSETEX key [NX | XX] [FNX | FXX] ["
                    + TIMES
                    + " | KEEPTTL] FIELDS numfields field value [field value ...]",
                HashCompoundCommands::hsetex)
            .summary("Writes hash fields and sets, keeps or clears their TTL.")
            .flags(DENYOOM)
            .keyFlags(RW, UPDATE));
  }

  private static CommandSpec spec(String syntax, WriteFunction function) {
    return write(syntax, function)
        .since("8.0.0")
        .level(FeatureLevel.REDIS_8)
        .complexity("O(N) for N fields")
        .flags(FAST);
  }

  private HashCompoundCommands() {}

  private static Reply hgetdel(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    HashValue hash = context.modify(key, DataType.HASH);
    Found found = find(context, hash, FieldArguments.afterKey(arguments), true);
    if (hash != null && !found.fields().isEmpty()) {
      found.fields().forEach(hash::remove);
      context.fieldsChanged(key, hash, "hdel", found.fields());
    }
    return found.reply();
  }

  private static Reply hgetex(WriteContext context, Arguments arguments) {
    byte[] key = arguments.at(1);
    HashValue hash = context.modify(key, DataType.HASH);
    FieldOptions options = FieldOptions.ofHgetex(arguments, context.nowMillis());
    Found found = find(context, hash, options.elements, options.deletes());
    if (hash == null || options.ttl == Ttl.KEEP) {
      return found.reply();
    }
    if (options.expires()) {
      FieldTtls.reserveStorage(context, found.fields());
    }
    hash.enableFieldExpiry();
    List<byte[]> changed = new ArrayList<>();
    for (byte[] field : found.fields()) {
      if (options.expires()) {
        FieldTtls.expireAt(context, hash, field, options.expiresAtMillis);
        changed.add(field);
      } else if (options.deletes() ? hash.remove(field) : FieldTtls.persist(context, hash, field)) {
        changed.add(field);
      }
    }
    if (!changed.isEmpty()) {
      String event = options.expires() ? "hexpire" : options.deletes() ? "hdel" : "hpersist";
      context.fieldsChanged(key, hash, event, changed);
    }
    return found.reply();
  }

  /** The values of the requested fields, and the names of those that exist. */
  private record Found(Reply reply, List<byte[]> fields) {}

  /**
   * Reads fields that are about to change. The whole reply is reserved first, so that a rejected
   * command has no effect.
   *
   * @param deleting whether the fields will be deleted, so that a repeated field is found only once
   */
  private static Found find(
      WriteContext context, @Nullable HashValue hash, List<byte[]> fields, boolean deleting) {
    HashCommands.reserveLookups(context, hash, fields.size());
    FieldTtls.reserveLookups(context, hash, fields);
    ReplyElements values = new ReplyElements(context.meter());
    List<byte[]> existing = new ArrayList<>();
    Set<byte[]> deleted = new TreeSet<>(Arrays::compare);
    for (byte[] field : fields) {
      byte[] value = hash == null || deleted.contains(field) ? null : hash.get(field);
      if (value == null) {
        values.add(Reply.NIL, 0);
        continue;
      }
      values.add(value);
      existing.add(field);
      if (deleting) {
        deleted.add(field);
      }
    }
    return new Found(Reply.array(values.list()), existing);
  }

  private static Reply hsetex(WriteContext context, Arguments arguments) {
    FieldOptions options = FieldOptions.ofHsetex(arguments, context.nowMillis());
    byte[] key = arguments.at(1);
    HashValue hash = HashSetCommands.modifyOrCreate(context, key);
    List<byte[]> pairs = options.elements;
    List<byte[]> fields = FieldArguments.fieldsOf(pairs);
    HashCommands.reserveLookups(context, hash, 2L * fields.size());
    FieldTtls.reserveLookups(context, hash, fields);
    if (!options.keyCondition.allows(!hash.isEmpty())
        || !allows(options.fieldCondition, hash, fields)) {
      return Reply.ZERO;
    }
    if (options.expires()) {
      context.meter().store(pairs.stream().mapToLong(element -> element.length).sum());
      FieldTtls.reserveStorage(context, fields);
    }
    int longest = pairs.stream().mapToInt(element -> element.length).max().orElse(0);
    hash.prepareAdd(fields.size(), longest, context.limits());
    if (options.ttl == Ttl.SET) {
      hash.enableFieldExpiry();
    }
    for (int i = 0; i < fields.size(); i++) {
      byte[] field = fields.get(i);
      if (options.deletes() && i > 0) {
        hash.remove(fields.get(i - 1)); // one by one, or a small hash could become large
      }
      hash.setKeepingTtl(field, pairs.get(2 * i + 1), context.limits());
      if (options.expires()) {
        FieldTtls.expireAt(context, hash, field, options.expiresAtMillis);
      } else if (options.ttl != Ttl.KEEP) {
        FieldTtls.persist(context, hash, field);
      }
    }
    context.fieldsChanged(key, hash, "hset", fields);
    if (options.deletes()) {
      hash.remove(fields.getLast());
      context.fieldsChanged(key, hash, "hdel", fields);
    } else if (options.expires()) {
      context.notifyFieldEvent("hexpire", key, fields);
    }
    return Reply.ONE;
  }

  private static boolean allows(Existence condition, HashValue hash, List<byte[]> fields) {
    return condition == Existence.ANY
        || fields.stream().allMatch(field -> condition.allows(hash.contains(field)));
  }
}
