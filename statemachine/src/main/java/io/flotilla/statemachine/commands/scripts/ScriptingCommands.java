package io.flotilla.statemachine.commands.scripts;

import static io.flotilla.statemachine.command.CommandFlag.ALLOW_BUSY;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.NO_MANDATORY_KEYS;
import static io.flotilla.statemachine.command.CommandFlag.READONLY;
import static io.flotilla.statemachine.command.CommandFlag.SKIP_MONITOR;
import static io.flotilla.statemachine.command.CommandFlag.STALE;
import static io.flotilla.statemachine.command.CommandFlag.WRITE;

import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Help;
import io.flotilla.statemachine.command.KeySpec.KeyFlag;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReadFunction;
import io.flotilla.statemachine.command.ReplyMerge;
import io.flotilla.statemachine.command.ScriptRunner;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.command.WriteFunction;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Lua scripting commands: run a script by source or digest, or call a library function.
 *
 * <p>EVAL is always a write, whatever the script does: it is logged verbatim and every replica runs
 * it. The read-only variants run on a single replica.
 */
public final class ScriptingCommands {
  /** EVAL EVALSHA EVAL_RO EVALSHA_RO FCALL FCALL_RO, and SCRIPT with its subcommands. */
  public static final CommandGroup GROUP =
      CommandGroup.of(
          "scripting",
          AclCategory.SCRIPTING,
          List.of(evalSpecs(), fcallSpecs(), scriptCacheSpecs()));

  /** SCRIPT itself, which has no category. */
  public static final CommandGroup CONTAINER =
      CommandGroup.of(
          "scripting",
          List.of(
              List.of(
                  CommandSpec.container("SCRIPT")
                      .since("2.6.0")
                      .summary("Subcommands that manage the script cache.")
                      .complexity("Depends on the subcommand"))));

  /** The reply of SCRIPT SHOW for a script that is not cached. */
  public static final Reply NO_SCRIPT = new Reply.Error("NOSCRIPT No matching script.");

  private ScriptingCommands() {}

  private static List<CommandSpec> evalSpecs() {
    return List.of(
        writingScript(
                "EVAL script numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) ->
                    context.scripts().run(arguments.at(1), call(context, arguments, true)))
            .summary("Runs a Lua script.")
            .since("2.6.0"),
        writingScript(
                "EVALSHA sha1 numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) ->
                    context.scripts().runCached(arguments.at(1), call(context, arguments, true)))
            .summary("Runs a cached Lua script, identified by its digest.")
            .since("2.6.0"),
        readingScript(
                "EVAL_RO script numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) ->
                    context.scripts().run(arguments.at(1), call(context, arguments, false)))
            .summary("Runs a Lua script that may not write.")
            .since("7.0.0"),
        readingScript(
                "EVALSHA_RO sha1 numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) ->
                    context.scripts().runCached(arguments.at(1), call(context, arguments, false)))
            .summary("Runs a cached Lua script that may not write, identified by its digest.")
            .since("7.0.0"));
  }

  private static List<CommandSpec> fcallSpecs() {
    return List.of(
        writingScript(
                "FCALL function numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) -> fcall(context, arguments, true))
            .summary("Calls a function from a function library.")
            .since("7.0.0"),
        readingScript(
                "FCALL_RO function numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) -> fcall(context, arguments, false))
            .summary("Calls a library function that may not write.")
            .since("7.0.0"));
  }

  private static CommandSpec writingScript(String syntax, WriteFunction function) {
    return script(CommandSpec.write(syntax, function))
        .withoutFlags(WRITE)
        .keyFlags(KeyFlag.RW, KeyFlag.ACCESS, KeyFlag.UPDATE);
  }

  private static CommandSpec readingScript(String syntax, ReadFunction function) {
    return script(CommandSpec.read(syntax, function));
  }

  private static CommandSpec script(CommandSpec spec) {
    return spec.complexity("Depends on the script or function")
        .level(FeatureLevel.SCRIPTS)
        .flags(NOSCRIPT, SKIP_MONITOR, STALE, NO_MANDATORY_KEYS);
  }

  private static List<CommandSpec> scriptCacheSpecs() {
    return List.of(
        CommandSpec.write("SCRIPT LOAD script", ScriptingCommands::load)
            .covers(Coverage.ANY_SHARD, ReplyMerge.NONE)
            .summary("Caches a script so that it can be run by digest.")
            .since("2.6.0")
            .complexity("O(N) where N is the length in bytes of the script")
            .level(FeatureLevel.SCRIPTS)
            .withoutFlags(WRITE)
            .flags(NOSCRIPT, STALE)
            .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
        CommandSpec.read("SCRIPT EXISTS sha1 [sha1 ...]", ScriptingCommands::exists)
            .covers(Coverage.ALL_SHARDS, ReplyMerge.MIN)
            .summary("Checks for each digest whether its script is cached.")
            .since("2.6.0")
            .complexity("O(N) where N is the number of digests")
            .withoutFlags(READONLY)
            .flags(NOSCRIPT)
            .tips("request_policy:all_shards", "response_policy:agg_logical_and"),
        CommandSpec.read("SCRIPT SHOW sha1", ScriptingCommands::show)
            .covers(Coverage.ALL_SHARDS, ReplyMerge.SCRIPT)
            .summary("Returns the source of a cached script.")
            .since("8.0.0")
            .complexity("O(N) where N is the length in bytes of the script")
            .level(FeatureLevel.REDIS_8)
            .withoutFlags(READONLY)
            .flags(NOSCRIPT, STALE),
        CommandSpec.write("SCRIPT FLUSH [ASYNC | SYNC]", ScriptingCommands::flush)
            .covers(Coverage.ANY_SHARD, ReplyMerge.NONE)
            .summary("Empties the script cache.")
            .since("2.6.0")
            .complexity("O(N) where N is the number of scripts")
            .withoutFlags(WRITE)
            .flags(NOSCRIPT)
            .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
        CommandSpec.fixed(
                "SCRIPT KILL", new Reply.Error("NOTBUSY No scripts in execution right now."))
            .summary(
                "Always fails: scripts stop at their limits, at the same point on all replicas.")
            .since("2.6.0")
            .complexity("O(1)")
            .flags(NOSCRIPT, ALLOW_BUSY)
            .tips("request_policy:all_shards", "response_policy:one_succeeded"),
        CommandSpec.read("SCRIPT DEBUG <YES | SYNC | NO>", ScriptingCommands::debug)
            .covers(Coverage.ANY_SHARD, ReplyMerge.NONE)
            .summary("Accepts only NO: there is no debugger.")
            .since("3.2.0")
            .complexity("O(1)")
            .withoutFlags(READONLY)
            .flags(NOSCRIPT),
        CommandSpec.fixed(
                "SCRIPT HELP",
                Help.reply(
                    "SCRIPT",
                    "DEBUG (YES|SYNC|NO)",
                    "    There is no debugger: only NO is accepted.",
                    "EXISTS <sha1> [<sha1> ...]",
                    "    Tell of each digest whether its script is kept.",
                    "FLUSH [ASYNC|SYNC]",
                    "    Forget all scripts.",
                    "KILL",
                    "    Refused: scripts end by their limits.",
                    "LOAD <script>",
                    "    Keep a script without running it."))
            .summary("Lists the subcommands.")
            .since("5.0.0")
            .complexity("O(1)")
            .flags(LOADING, STALE));
  }

  private static Reply fcall(ReadContext context, Arguments arguments, boolean mayWrite) {
    if (!Integers.isStrict(arguments.at(2))) {
      throw new CommandException("ERR Bad number of keys provided");
    }
    return context.scripts().runFunction(arguments.at(1), call(context, arguments, mayWrite));
  }

  private static ScriptRunner.Call call(
      ReadContext context, Arguments arguments, boolean mayWrite) {
    long keys = arguments.integer(2);
    if (keys > arguments.count() - 3) {
      throw new CommandException("ERR Number of keys can't be greater than number of args");
    }
    if (keys < 0) {
      throw new CommandException("ERR Number of keys can't be negative");
    }
    List<byte[]> given = Arrays.asList(arguments.all());
    int end = 3 + (int) keys;
    return new ScriptRunner.Call(
        context, given.subList(3, end), given.subList(end, given.size()), mayWrite);
  }

  private static Reply load(WriteContext context, Arguments arguments) {
    return context.scripts().load(context, arguments.at(2));
  }

  private static Reply exists(ReadContext context, Arguments arguments) {
    List<Reply> cached = new ArrayList<>();
    for (int i = 2; i < arguments.count(); i++) {
      cached.add(Reply.yesNo(context.scripts().source(context, arguments.at(i)) != null));
    }
    return Reply.array(cached);
  }

  private static Reply show(ReadContext context, Arguments arguments) {
    byte[] source = context.scripts().source(context, arguments.at(2));
    if (source == null) {
      return NO_SCRIPT;
    }
    context.meter().reply(1, source.length);
    return Reply.bulk(source);
  }

  private static Reply flush(WriteContext context, Arguments arguments) {
    boolean valid =
        arguments.count() == 2
            || (arguments.count() == 3 && (arguments.is(2, "ASYNC") || arguments.is(2, "SYNC")));
    if (!valid) {
      throw new CommandException("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    context.scripts().flush(context);
    return Reply.OK;
  }

  private static Reply debug(ReadContext context, Arguments arguments) {
    if (arguments.is(2, "NO")) {
      return Reply.OK;
    }
    throw new CommandException(
        arguments.is(2, "YES") || arguments.is(2, "SYNC")
            ? "ERR SCRIPT DEBUG is not supported by this version of Flotilla"
            : "ERR Use SCRIPT DEBUG YES/SYNC/NO");
  }
}
