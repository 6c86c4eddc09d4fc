package io.flotilla.statemachine.command;

import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;

/**
 * Builds the HELP reply of a container command: Redis's header and footer around the subcommand
 * lines.
 */
public final class Help {
  private Help() {}

  /** Returns the help for this container, whose name is in upper case. */
  public static Reply reply(String container, String... lines) {
    List<Reply> all = new ArrayList<>();
    all.add(
        new Reply.Simple(container + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"));
    for (String line : lines) {
      all.add(new Reply.Simple(line));
    }
    all.add(new Reply.Simple("HELP"));
    all.add(new Reply.Simple("    Print this help."));
    return Reply.array(all);
  }
}
