package io.flotilla.node.commands;

import io.flotilla.node.session.NodeCommand;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.Integers;
import io.flotilla.statemachine.reply.Reply;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** Small readings of arguments and short replies that many of the node's commands share. */
final class Words {
  private static final int MAX_LOOKUPS = 1024;
  private static final int MAX_LOOKUP_BYTES = 64 << 10;
  private static final Reply TOO_MANY_LOOKUPS =
      Reply.error(
          "ERR this command takes at most "
              + MAX_LOOKUPS
              + " arguments of "
              + MAX_LOOKUP_BYTES
              + " bytes in all");

  private Words() {}

  /** The argument as upper-case text, for a switch over words. */
  static String upper(byte[] argument) {
    return Ascii.text(argument).toUpperCase(Locale.ROOT);
  }

  /** The integer, or null if the argument is none in Redis's strict notation. */
  static @Nullable Long integer(byte[] argument) {
    return Integers.isStrict(argument) ? (Long) Integers.parseStrict(argument) : null;
  }

  /** A verbatim text, as INFO and its kin answer. */
  static Reply text(String text) {
    return new Reply.Verbatim("txt", text.getBytes(java.nio.charset.StandardCharsets.UTF_8));
  }

  static Reply bulk(String text) {
    return Reply.bulk(text);
  }

  /** A command that answers at once, for the compiler to see which kind is meant. */
  static NodeCommand.Prompt prompt(NodeCommand.Prompt command) {
    return command;
  }

  /** The same for a subcommand that searches a table, or says much, for each of its arguments. */
  static NodeCommand.Prompt lookup(NodeCommand.Prompt command) {
    return (session, argv) ->
        argv.length - 2 > MAX_LOOKUPS
                || Arrays.stream(argv).skip(2).mapToLong(each -> each.length).sum()
                    > MAX_LOOKUP_BYTES
            ? TOO_MANY_LOOKUPS
            : command.answer(session, argv);
  }
}
