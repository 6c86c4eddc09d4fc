package io.flotilla.statemachine.commands.strings;

import static io.flotilla.statemachine.command.CommandFlag.DENYOOM;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.CommandSpec.write;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.INSERT;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.OW;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.UPDATE;

import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.DataType;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** MGET, MSET and its variants: multi-key string commands. */
final class MultiKeyStringCommands {
  private static final Reply.Error INVALID_NUMKEYS = new Reply.Error("ERR invalid numkeys value");
  private static final Reply.Error MISSING_PAIRS =
      new Reply.Error("ERR wrong number of key-value pairs");

  static List<CommandSpec> specs() {
    return List.of(
        read("MGET key [key ...]", MultiKeyStringCommands::mget)
            .summary("Reads several strings; a key that holds no string gives nil.")
            .complexity("O(N) for N keys")
            .flags(FAST)
            .tips("request_policy:multi_shard"),
        write("MSET key value [key value ...]", MultiKeyStringCommands::mset)
            .summary("Writes several strings atomically.")
            .since("1.0.1")
            .complexity("O(N) for N keys")
            .flags(DENYOOM)
            .keyFlags(OW, UPDATE)
            .tips("request_policy:multi_shard", "response_policy:all_succeeded"),
        write("MSETNX key value [key value ...]", MultiKeyStringCommands::msetnx)
            .summary("Writes several strings atomically, unless any of the keys exists.")
            .since("1.0.1")
            .complexity("O(N) for N keys")
            .flags(DENYOOM)
            .keyFlags(OW, INSERT),
        write(
                "MSETEX numkeys key value [key value ...] [NX | XX] "
                    + SetOptions.EXPIRATION_SYNTAX,
                MultiKeyStringCommands::msetex)
            .summary("Writes several strings atomically, with one TTL and an optional condition.")
            .since("8.4.0")
            .level(FeatureLevel.REDIS_8)
            .complexity("O(N) for N keys")
            .flags(DENYOOM)
            .keyFlags(OW, UPDATE)
            .tips("request_policy:multi_shard", "response_policy:all_succeeded"));
  }

  private MultiKeyStringCommands() {}

  private static Reply mget(ReadContext context, Arguments arguments) {
    Meter meter = context.meter();
    @Nullable StringValue[] strings = new StringValue[arguments.count() - 1];
    long copiedBytes = 0;
    for (int i = 0; i < strings.length; i++) {
      if (i % ReadContext.PREFETCHED_KEYS == 0) {
        context.prefetch(arguments, i + 1);
      }
      if (context.readAny(arguments.at(i + 1)) instanceof StringValue string) {
        strings[i] = string;
        if (StringGetCommands.isShared(string)) {
          meter.sharedReply(string.length());
        } else if (string.isChangedInPlace()) {
          copiedBytes += string.length();
        } else {
          meter.reply(0, string.length()); // the lookup has copied it
        }
      }
    }
    meter.reply(strings.length, copiedBytes);
    if (!meter.isReplyNeeded()) {
      return Reply.NIL;
    }
    List<Reply> values = new ArrayList<>(strings.length);
    for (StringValue string : strings) {
      values.add(string == null ? Reply.NIL : StringGetCommands.reply(string));
    }
    return Reply.array(values);
  }

  private static Reply mset(WriteContext context, Arguments arguments) {
    checkPairs(arguments, "mset");
    for (int i = 1; i < arguments.count(); i += 2) {
      StringSetCommands.put(context, arguments.at(i), arguments.at(i + 1));
    }
    return Reply.OK;
  }

  private static Reply msetnx(WriteContext context, Arguments arguments) {
    checkPairs(arguments, "msetnx");
    for (int i = 1; i < arguments.count(); i += 2) {
      if (context.exists(arguments.at(i))) {
        return Reply.ZERO;
      }
    }
    for (int i = 1; i < arguments.count(); i += 2) {
      StringSetCommands.put(context, arguments.at(i), arguments.at(i + 1));
    }
    return Reply.ONE;
  }

  private static Reply msetex(WriteContext context, Arguments arguments) {
    long pairs = arguments.integer(1, 1, Integer.MAX_VALUE, INVALID_NUMKEYS);
    if (2 + 2 * pairs > arguments.count()) {
      throw new CommandException(MISSING_PAIRS);
    }
    int end = (int) (2 + 2 * pairs);
    SetOptions options = SetOptions.ofMsetex(context, arguments, end);
    for (int i = 2; i < end; i += 2) {
      if (!options.allows(arguments.at(i))) {
        return Reply.ZERO;
      }
    }
    for (int i = 2; i < end; i += 2) {
      byte[] key = arguments.at(i);
      StringValue value = StringValue.of(arguments.at(i + 1));
      DataType<?> replaced = context.putSilently(key, value, options.expiresAtMillis(key));
      context.notifyReplaced(key, replaced, value);
      if (options.setsTtl()) { // unlike SET, before the event of the value
        context.notifyEvent(NotificationClass.GENERIC, "expire", key);
      }
      context.notifyEvent(NotificationClass.STRING, "set", key);
    }
    return Reply.ONE;
  }

  private static void checkPairs(Arguments arguments, String name) {
    if (arguments.count() % 2 == 0) {
      throw new CommandException(RedisErrors.wrongArity(name));
    }
  }
}
