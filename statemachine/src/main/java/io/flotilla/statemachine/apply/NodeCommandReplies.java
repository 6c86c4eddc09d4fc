package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Command.Body;
import io.flotilla.statemachine.command.KeyUses;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Replies to node-level commands called from scripts. Supports only commands whose reply is the
 * same on every replica. TIME and LASTSAVE return the shard's replicated clock.
 */
final class NodeCommandReplies {
  private NodeCommandReplies() {}

  /** Returns the reply, or null if the command is not available to scripts. */
  static @Nullable Reply reply(CommandExecutor executor, ReadContext context, byte[][] argv) {
    String name = Ascii.text(argv[0]).toUpperCase(Locale.ROOT);
    return switch (name + " " + (argv.length - 1)) {
      case "PING 0" -> Reply.PONG;
      case "PING 1", "ECHO 1" -> Reply.bulk(argv[1]);
      case "TIME 0" -> executor.time(context);
      case "SELECT 1" ->
          Ascii.text(argv[1]).equals("0")
              ? Reply.OK
              : new Reply.Error("ERR SELECT is not allowed in cluster mode");
      default -> null;
    };
  }

  /** Like {@link #reply}, for the commands that scripts can call from feature level 3 on. */
  static @Nullable Reply replyFromLevel3(
      CommandExecutor executor, ReadContext context, byte[][] argv) {
    if (is(argv, "LASTSAVE") && argv.length == 1) {
      return Reply.integer(context.nowMillis() / 1000);
    }
    if (is(argv, "CLUSTER", "KEYSLOT") && argv.length == 3) {
      return Reply.integer(HashSlot.of(argv[2]));
    }
    if (is(argv, "WAIT") && argv.length == 3) {
      return replicasWithWrites(argv[1], argv[2]);
    }
    boolean withFlags = is(argv, "COMMAND", "GETKEYSANDFLAGS");
    if ((withFlags || is(argv, "COMMAND", "GETKEYS")) && argv.length >= 3) {
      return keys(executor, Arrays.copyOfRange(argv, 2, argv.length), withFlags);
    }
    return null;
  }

  private static boolean is(byte[][] argv, String name) {
    return Ascii.equalsIgnoreCase(argv[0], name);
  }

  private static boolean is(byte[][] argv, String container, String subcommand) {
    return argv.length > 1 && is(argv, container) && Ascii.equalsIgnoreCase(argv[1], subcommand);
  }

  /** WAIT does not block, and no replica can serve a script's writes while it is running. */
  private static Reply replicasWithWrites(byte[] required, byte[] timeout) {
    if (!Integers.isStrict(required)) {
      return RedisErrors.NOT_AN_INTEGER;
    }
    if (!Integers.isStrict(timeout)) {
      return Reply.error("ERR timeout is not an integer or out of range");
    }
    return Integers.parseStrict(timeout) < 0 ? Reply.error("ERR timeout is negative") : Reply.ZERO;
  }

  /**
   * The feature level fixes only the commands that a shard runs. Replicas of different versions may
   * have different node-level commands, so those count as unknown.
   */
  private static Reply keys(CommandExecutor executor, byte[][] argv, boolean withFlags) {
    Command command = executor.find(argv);
    boolean runsInShard =
        command != null
            && (command.body() instanceof Body.Read || command.body() instanceof Body.Write);
    return KeyUses.reply(runsInShard ? command : null, argv, withFlags);
  }
}
