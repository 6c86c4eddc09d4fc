package io.flotilla.statemachine.commands.transactions;

import static io.flotilla.statemachine.command.CommandFlag.ALLOW_BUSY;
import static io.flotilla.statemachine.command.CommandFlag.FAST;
import static io.flotilla.statemachine.command.CommandFlag.LOADING;
import static io.flotilla.statemachine.command.CommandFlag.NOSCRIPT;
import static io.flotilla.statemachine.command.CommandFlag.NO_MULTI;
import static io.flotilla.statemachine.command.CommandFlag.READONLY;
import static io.flotilla.statemachine.command.CommandFlag.SKIP_SLOWLOG;
import static io.flotilla.statemachine.command.CommandFlag.STALE;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandGroup;
import io.flotilla.statemachine.command.CommandSpec;
import io.flotilla.statemachine.command.CommandTrait;
import io.flotilla.statemachine.command.KeySpec.KeyFlag;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.ReadFunction;
import io.flotilla.statemachine.keyspace.WatchTokens;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/**
 * The transaction commands. The session queues the commands between MULTI and EXEC and proposes
 * them as one batch item, with the versions of the watched keys. The state machine applies all of
 * them, or none if a version has changed.
 *
 * <p>Only WATCH contacts a shard before EXEC. It runs as a read, so the version it records is at
 * least as recent as the request.
 */
public final class TransactionCommands {
  /** MULTI EXEC DISCARD WATCH UNWATCH. */
  public static final CommandGroup GROUP =
      CommandGroup.of("transactions", AclCategory.TRANSACTION, List.of(specs()));

  /** An internal read for transactions outside the log: returns 1 if a watched key is unchanged. */
  public static final Command CHECK_TOKEN =
      watchSpec("WATCH key token", TransactionCommands::checkToken).command();

  private TransactionCommands() {}

  private static List<CommandSpec> specs() {
    return List.of(
        CommandSpec.node("MULTI")
            .traits(CommandTrait.NEVER_QUEUED)
            .summary("Opens a transaction; later commands are queued.")
            .since("1.2.0")
            .complexity("O(1)")
            .flags(NOSCRIPT, LOADING, STALE, FAST, ALLOW_BUSY),
        CommandSpec.node("EXEC")
            .traits(CommandTrait.NEVER_QUEUED)
            .summary("Applies the queued commands atomically.")
            .since("1.2.0")
            .complexity("Depends on commands in the transaction")
            .flags(NOSCRIPT, LOADING, STALE, SKIP_SLOWLOG),
        CommandSpec.node("DISCARD")
            .traits(CommandTrait.NEVER_QUEUED)
            .summary("Drops the queued commands and ends the transaction.")
            .since("2.0.0")
            .complexity("O(N) where N is the number of queued commands")
            .flags(NOSCRIPT, LOADING, STALE, FAST, ALLOW_BUSY),
        watchSpec("WATCH key [key ...]", TransactionCommands::watch),
        CommandSpec.node("UNWATCH")
            .summary("Stops watching all keys.")
            .since("2.2.0")
            .complexity("O(1)")
            .flags(NOSCRIPT, LOADING, STALE, FAST, ALLOW_BUSY));
  }

  private static CommandSpec watchSpec(String syntax, ReadFunction function) {
    return CommandSpec.read(syntax, function)
        .traits(CommandTrait.NEVER_QUEUED, CommandTrait.DIFFERS_WHEN_LOGGED)
        .summary("Makes the next EXEC abort if any of the keys changes first.")
        .since("2.2.0")
        .complexity("O(1) for every key.")
        .withoutFlags(READONLY)
        .flags(NOSCRIPT, LOADING, STALE, FAST, ALLOW_BUSY, NO_MULTI)
        .keyFlags(KeyFlag.RO);
  }

  /** The arguments of {@link #CHECK_TOKEN}. */
  public static byte[][] checkTokenArguments(byte[] key, long token) {
    return new byte[][] {Ascii.bytes("WATCH"), key, Integers.format(token)};
  }

  private static Reply checkToken(ReadContext context, Arguments arguments) {
    WatchTokens tokens = context.databases().watchTokens();
    return Reply.yesNo(
        tokens.isUnchanged(context.scope().database(), arguments.at(1), arguments.integer(2)));
  }

  /** Returns each key's token for the session to record. The client receives OK. */
  private static Reply watch(ReadContext context, Arguments arguments) {
    List<Reply> versions = new ArrayList<>(arguments.count() - 1);
    for (int i = 1; i < arguments.count(); i++) {
      versions.add(
          new Reply.Int(
              context
                  .databases()
                  .watchTokens()
                  .issue(context.scope().database(), arguments.at(i))));
    }
    return new Reply.Array(versions);
  }
}
