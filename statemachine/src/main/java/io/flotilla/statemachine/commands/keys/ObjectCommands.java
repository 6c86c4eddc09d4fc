package io.flotilla.statemachine.commands.keys;

import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.STALE;
import static io.flotilla.statemachine.command.CommandSpec.container;
import static io.flotilla.statemachine.command.CommandSpec.fixed;
import static io.flotilla.statemachine.command.CommandSpec.read;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RO;

import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Help;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReadFunction;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.AccessStats;
import io.flotilla.statemachine.keyspace.MemorySettings;
import io.flotilla.statemachine.reply.Reply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * OBJECT: reports a value's encoding and access statistics. In the log the statistics are
 * constants, which the caller replaces with recorded replies from feature level 4 on.
 */
final class ObjectCommands {
  /** The bytes of a key and its string that Redis 8 stores in one object. */
  private static final int MAX_EMBEDDED_BYTES = 41;

  /** Redis 7 shares the objects of the integers from 0 to this. */
  private static final long LAST_SHARED_INTEGER = 9999;

  private static final Reply.Int SHARED = new Reply.Int(Integer.MAX_VALUE);

  private static final String POLICY_SWITCH_NOTE =
      " Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.";

  static List<CommandSpec> specs() {
    return List.of(
        container("OBJECT")
            .summary("Subcommands that inspect how values are stored.")
            .since("2.2.3")
            .complexity("Depends on the subcommand"),
        inspection("OBJECT ENCODING key", ObjectCommands::encoding)
            .summary("Reports how a value is encoded.")
            .since("2.2.3"),
        inspection("OBJECT FREQ key", ObjectCommands::freq)
            .traits(CommandTrait.DIFFERS_WHEN_LOGGED)
            .summary("Reports a key's LFU counter.")
            .since("4.0.0"),
        inspection("OBJECT IDLETIME key", ObjectCommands::idletime)
            .traits(CommandTrait.DIFFERS_WHEN_LOGGED)
            .summary("Reports the seconds since a key was last accessed.")
            .since("2.2.3"),
        inspection("OBJECT REFCOUNT key", ObjectCommands::refcount)
            .summary("Reports the reference count that Redis would have for a value.")
            .since("2.2.3"),
        fixed(
                "OBJECT HELP",
                Help.reply(
                    "OBJECT",
                    "ENCODING <key>",
                    "    Return the kind of internal representation used in order to store the"
                        + " value",
                    "    associated with a <key>.",
                    "FREQ <key>",
                    "    Return the access frequency index of the <key>. The returned integer is",
                    "    proportional to the logarithm of the recent access frequency of the key.",
                    "IDLETIME <key>",
                    "    Return the idle time of the <key>, that is the approximated number of",
                    "    seconds elapsed since the last access to the key.",
                    "REFCOUNT <key>",
                    "    Return the number of references of the value associated with the"
                        + " specified",
                    "    <key>."))
            .summary("Lists the subcommands.")
            .since("6.2.0")
            .complexity("O(1)")
            .flags(LOADING, STALE));
  }

  private static CommandSpec inspection(String syntax, ReadFunction function) {
    return read(syntax, function).complexity("O(1)").keyFlags(RO).tips("nondeterministic_output");
  }

  private ObjectCommands() {}

  private static @Nullable Value value(ReadContext context, Arguments arguments) {
    return context.inspect(arguments.at(2));
  }

  private static Reply encoding(ReadContext context, Arguments arguments) {
    Value value = value(context, arguments);
    if (value instanceof StringValue string
        && isRawBecauseOfKey(context, arguments.at(2), string)) {
      return Reply.bulk("raw");
    }
    return value == null ? Reply.NIL : Reply.bulk(value.encoding());
  }

  private static boolean isRawBecauseOfKey(ReadContext context, byte[] key, StringValue string) {
    return context.featureLevel() >= FeatureLevel.REDIS_8_ENCODINGS
        && key.length + string.length() > MAX_EMBEDDED_BYTES
        && string.encoding().equals("embstr");
  }

  /** Returns the value to store under another key. A raw string stays raw under a shorter one. */
  static Value keepingEncoding(ReadContext context, Value value, byte[] from, byte[] to) {
    return value instanceof StringValue string
            && isRawBecauseOfKey(context, from, string)
            && !isRawBecauseOfKey(context, to, string)
        ? StringValue.changedInPlace(string.range(0, string.length()))
        : value;
  }

  private static Reply freq(ReadContext context, Arguments arguments) {
    if (value(context, arguments) == null) {
      return Reply.NIL;
    }
    if (!settings(context).policy().isLfu()) {
      throw new CommandException(
          "ERR An LFU maxmemory policy is not selected, access frequency not tracked."
              + POLICY_SWITCH_NOTE);
    }
    return Reply.integer(
        context.isLogged()
            ? AccessStats.INITIAL_FREQUENCY
            : context.keyspace().frequency(arguments.at(2)));
  }

  private static Reply idletime(ReadContext context, Arguments arguments) {
    if (value(context, arguments) == null) {
      return Reply.NIL;
    }
    if (settings(context).policy().isLfu()) {
      throw new CommandException(
          "ERR An LFU maxmemory policy is selected, idle time not tracked." + POLICY_SWITCH_NOTE);
    }
    return Reply.integer(context.isLogged() ? 0 : context.keyspace().idleSeconds(arguments.at(2)));
  }

  private static MemorySettings settings(ReadContext context) {
    return context.keyspace().accessStats().settings();
  }

  private static Reply refcount(ReadContext context, Arguments arguments) {
    Value value = value(context, arguments);
    if (value == null) {
      return Reply.NIL;
    }
    if (context.featureLevel() >= FeatureLevel.REDIS_8_ENCODINGS) {
      return Reply.ONE;
    }
    MemorySettings memory = settings(context);
    if (memory.evicts() && (memory.policy().isLru() || memory.policy().isLfu())) {
      return Reply.ONE; // Redis tracks access in the object, so it shares none here
    }
    return value instanceof StringValue string && isSharedInteger(string) ? SHARED : Reply.ONE;
  }

  private static boolean isSharedInteger(StringValue string) {
    if (!string.encoding().equals("int")) {
      return false;
    }
    long number = Integers.parseStrict(string.bytes());
    return number >= 0 && number <= LAST_SHARED_INTEGER;
  }
}
