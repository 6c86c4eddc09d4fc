package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;

/**
 * PUBLISH and SPUBLISH in scripts. Every replica executes the call, but only the proposer delivers
 * the message.
 */
final class ScriptMessages {
  private ScriptMessages() {}

  static boolean isPublish(byte[][] argv) {
    return argv.length == 3 && (isNamed(argv, "PUBLISH") || isNamed(argv, "SPUBLISH"));
  }

  static Reply publish(
      CommandExecutor executor, ScriptBudget scriptBudget, boolean mayWrite, byte[][] argv) {
    if (!mayWrite) {
      return new Reply.Error("ERR Write commands are not allowed from read-only scripts.");
    }
    Reply rejection = scriptBudget.chargeMessage((long) argv[1].length + argv[2].length);
    if (rejection != null) {
      return rejection;
    }
    Reply reply = executor.publish(argv[1], argv[2], isNamed(argv, "SPUBLISH"));
    return reply instanceof Reply.Elsewhere
        ? new Reply.Error("ERR Script attempted to access a non local key in a cluster node")
        : reply;
  }

  private static boolean isNamed(byte[][] argv, String name) {
    return Ascii.text(argv[0]).equalsIgnoreCase(name);
  }
}
