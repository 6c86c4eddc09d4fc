package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.reply.Reply;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Replies to node-level commands called from scripts. Supports only commands whose reply is the
 * same on every replica. TIME returns the shard's replicated clock.
 */
final class NodeCommandReplies {
  private NodeCommandReplies() {}

  /** Returns the reply, or null if the command is not available to scripts. */
  static @Nullable Reply reply(ReadContext context, byte[][] argv) {
    String name = Ascii.text(argv[0]).toUpperCase(Locale.ROOT);
    return switch (name + " " + (argv.length - 1)) {
      case "PING 0" -> Reply.PONG;
      case "PING 1", "ECHO 1" -> Reply.bulk(argv[1]);
      case "TIME 0" -> {
        long now = context.nowMillis();
        yield Reply.array(
            Reply.bulk(Long.toString(now / 1000)), Reply.bulk(Long.toString(now % 1000 * 1000)));
      }
      case "SELECT 1" ->
          Ascii.text(argv[1]).equals("0")
              ? Reply.OK
              : new Reply.Error("ERR SELECT is not allowed in cluster mode");
      default -> null;
    };
  }
}
