package io.flotilla.node.scripts;

import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.RequestGate;
import io.flotilla.node.session.Session;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.compiler.Compiler;
import io.flotilla.statemachine.scripting.functions.Shebang;
import org.jspecify.annotations.Nullable;

/** Keeps scripts that are too long to compile out of the log, at every feature level. */
final class ScriptTextLimit implements RequestGate {
  static final Reply.Error TOO_LONG = new Reply.Error("ERR " + Compiler.TEXT_TOO_LONG);

  @Override
  public Stage stage() {
    return Stage.MODE;
  }

  @Override
  public boolean appliesTo(Command command) {
    return textIndex(command) > 0;
  }

  @Override
  public @Nullable Reply rejection(Session session, ClientRequest request) {
    byte[] text = request.arguments()[textIndex(request.entry().command())];
    return text.length > Compiler.MAX_TOKENS && isTooLong(text) ? TOO_LONG : null;
  }

  /** The index of the argument that holds a script; 0 if there is none. */
  private static int textIndex(Command command) {
    return switch (command.fullName()) {
      case "eval", "eval_ro" -> 1;
      case "script|load" -> 2;
      default -> 0;
    };
  }

  static boolean isTooLong(byte[] text) {
    return text.length > Compiler.MAX_TEXT_BYTES || Compiler.isTooLong(Shebang.strip(text));
  }
}
