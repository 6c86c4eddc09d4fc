package io.flotilla.node.scripts;

import io.flotilla.node.session.ClientRequest;
import io.flotilla.node.session.RequestGate;
import io.flotilla.node.session.Session;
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
  public @Nullable Reply rejection(Session session, ClientRequest request) {
    byte[][] argv = request.arguments();
    // Check the lengths first, so that other commands do not pay for a name comparison.
    if (argv.length < 3 || Math.max(argv[1].length, argv[2].length) <= Compiler.MAX_TOKENS) {
      return null;
    }
    boolean tooLong =
        switch (request.entry().command().fullName()) {
          case "eval", "eval_ro" -> isTooLong(argv[1]);
          case "script|load" -> isTooLong(argv[2]);
          default -> false;
        };
    return tooLong ? TOO_LONG : null;
  }

  static boolean isTooLong(byte[] text) {
    return text.length > Compiler.MAX_TEXT_BYTES || Compiler.isTooLong(Shebang.strip(text));
  }
}
