package io.flotilla.statemachine.commands.scripts;

import static io.flotilla.statemachine.command.Flag.ALLOW_BUSY;
import static io.flotilla.statemachine.command.Flag.LOADING;
import static io.flotilla.statemachine.command.Flag.NOSCRIPT;
import static io.flotilla.statemachine.command.Flag.NO_MANDATORY_KEYS;
import static io.flotilla.statemachine.command.Flag.READONLY;
import static io.flotilla.statemachine.command.Flag.SKIP_MONITOR;
import static io.flotilla.statemachine.command.Flag.STALE;
import static io.flotilla.statemachine.command.Flag.WRITE;

import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.Family;
import io.flotilla.statemachine.command.Help;
import io.flotilla.statemachine.command.KeySpec.KeyFlag;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.Row;
import io.flotilla.statemachine.command.Scripts;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Scripts in Lua: run by their text or by its digest, or as a function of a library.
 *
 * <p>EVAL writes, whatever its script does: it goes through the log as it came, and each replica
 * runs it. The forms that only read are answered by one.
 */
public final class LuaScripts {
  /** EVAL EVALSHA EVAL_RO EVALSHA_RO FCALL FCALL_RO, and SCRIPT with its subcommands. */
  public static final Family FAMILY =
      Family.of("scripting", AclCategory.SCRIPTING, List.of(runs(), functions(), texts()));

  /** SCRIPT itself, which has no category. */
  public static final Family CONTAINER =
      Family.of(
          "scripting",
          List.of(
              List.of(
                  Row.container("SCRIPT")
                      .since("2.6.0")
                      .summary("Commands on the texts of scripts.")
                      .complexity("Depends on the subcommand"))));

  private static final String COST = "As much as the script does";

  private LuaScripts() {}

  private static List<Row> runs() {
    return List.of(
        Row.write(
                "EVAL script numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) ->
                    context.scripts().run(arguments.at(1), call(context, arguments, true)))
            .summary("Runs a script in Lua.")
            .since("2.6.0")
            .complexity(COST)
            .level(2)
            .withoutFlags(WRITE)
            .flags(NOSCRIPT, SKIP_MONITOR, STALE, NO_MANDATORY_KEYS)
            .keyFlags(KeyFlag.RW, KeyFlag.ACCESS, KeyFlag.UPDATE),
        Row.write(
                "EVALSHA sha1 numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) ->
                    context.scripts().runKept(arguments.at(1), call(context, arguments, true)))
            .summary("Runs a script in Lua that was run or loaded before, by its digest.")
            .since("2.6.0")
            .complexity(COST)
            .level(2)
            .withoutFlags(WRITE)
            .flags(NOSCRIPT, SKIP_MONITOR, STALE, NO_MANDATORY_KEYS)
            .keyFlags(KeyFlag.RW, KeyFlag.ACCESS, KeyFlag.UPDATE),
        Row.read(
                "EVAL_RO script numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) ->
                    context.scripts().run(arguments.at(1), call(context, arguments, false)))
            .summary("Runs a script in Lua that only reads.")
            .since("7.0.0")
            .complexity(COST)
            .level(2)
            .flags(NOSCRIPT, SKIP_MONITOR, STALE, NO_MANDATORY_KEYS),
        Row.read(
                "EVALSHA_RO sha1 numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) ->
                    context.scripts().runKept(arguments.at(1), call(context, arguments, false)))
            .summary("Runs a script in Lua that only reads, by its digest.")
            .since("7.0.0")
            .complexity(COST)
            .level(2)
            .flags(NOSCRIPT, SKIP_MONITOR, STALE, NO_MANDATORY_KEYS));
  }

  private static List<Row> functions() {
    return List.of(
        Row.write(
                "FCALL function numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) -> fcall(context, arguments, true))
            .summary("Runs a function of a library.")
            .since("7.0.0")
            .complexity(COST)
            .level(2)
            .withoutFlags(WRITE)
            .flags(NOSCRIPT, SKIP_MONITOR, STALE, NO_MANDATORY_KEYS)
            .keyFlags(KeyFlag.RW, KeyFlag.ACCESS, KeyFlag.UPDATE),
        Row.read(
                "FCALL_RO function numkeys [key [key ...]] [arg [arg ...]]",
                (context, arguments) -> fcall(context, arguments, false))
            .summary("Runs a function of a library that only reads.")
            .since("7.0.0")
            .complexity(COST)
            .level(2)
            .flags(NOSCRIPT, SKIP_MONITOR, STALE, NO_MANDATORY_KEYS));
  }

  private static List<Row> texts() {
    return List.of(
        Row.write("SCRIPT LOAD script", LuaScripts::load)
            .summary("Keeps a script, to be run by its digest.")
            .since("2.6.0")
            .complexity("O(N) with N being the length in bytes of the script")
            .level(2)
            .withoutFlags(WRITE)
            .flags(NOSCRIPT, STALE)
            .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
        Row.read("SCRIPT EXISTS sha1 [sha1 ...]", LuaScripts::exist)
            .summary("Tells of each digest whether its script is kept.")
            .since("2.6.0")
            .complexity("O(N) with N being the number of digests")
            .withoutFlags(READONLY)
            .flags(NOSCRIPT)
            .tips("request_policy:all_shards", "response_policy:agg_logical_and"),
        Row.write("SCRIPT FLUSH [ASYNC | SYNC]", LuaScripts::flush)
            .summary("Forgets all scripts.")
            .since("2.6.0")
            .complexity("O(N) with N being the number of scripts")
            .withoutFlags(WRITE)
            .flags(NOSCRIPT)
            .tips("request_policy:all_nodes", "response_policy:all_succeeded"),
        Row.fixed("SCRIPT KILL", new Reply.Error("NOTBUSY No scripts in execution right now."))
            .summary("Refused: a script ends by its limits, on all replicas at the same point.")
            .since("2.6.0")
            .complexity("O(1)")
            .flags(NOSCRIPT, ALLOW_BUSY)
            .tips("request_policy:all_shards", "response_policy:one_succeeded"),
        Row.read("SCRIPT DEBUG <YES | SYNC | NO>", LuaScripts::debug)
            .summary("Refused, but for NO: there is no debugger.")
            .since("3.2.0")
            .complexity("O(1)")
            .withoutFlags(READONLY)
            .flags(NOSCRIPT),
        Row.fixed(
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
            .summary("Tells the subcommands.")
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

  private static Scripts.Call call(ReadContext context, Arguments arguments, boolean mayWrite) {
    long keys = arguments.integer(2);
    if (keys > arguments.count() - 3) {
      throw new CommandException("ERR Number of keys can't be greater than number of args");
    }
    if (keys < 0) {
      throw new CommandException("ERR Number of keys can't be negative");
    }
    List<byte[]> given = Arrays.asList(arguments.all());
    int end = 3 + (int) keys;
    return new Scripts.Call(
        context, given.subList(3, end), given.subList(end, given.size()), mayWrite);
  }

  private static Reply load(WriteContext context, Arguments arguments) {
    return context.scripts().keep(context, arguments.at(2));
  }

  private static Reply exist(ReadContext context, Arguments arguments) {
    List<Reply> kept = new ArrayList<>();
    for (int i = 2; i < arguments.count(); i++) {
      kept.add(Reply.yesNo(context.scripts().isKept(arguments.at(i))));
    }
    return Reply.array(kept);
  }

  private static Reply flush(WriteContext context, Arguments arguments) {
    boolean known =
        arguments.count() == 2
            || (arguments.count() == 3 && (arguments.is(2, "ASYNC") || arguments.is(2, "SYNC")));
    if (!known) {
      throw new CommandException("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    context.scripts().forget();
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
