package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.scripting.values.Budget;

/**
 * PUBLISH and SPUBLISH within a script: called on every replica, sent by the one that proposed it.
 */
final class ScriptMessages {
  /** Messages wait until the script has ended, so its steps must bound them: to some 40 MB. */
  private static final int BYTES_A_STEP = 2;

  private ScriptMessages() {}

  static boolean isOne(byte[][] argv) {
    return argv.length == 3 && (isNamed(argv, "PUBLISH") || isNamed(argv, "SPUBLISH"));
  }

  static Reply publish(Execution execution, Budget budget, boolean mayWrite, byte[][] argv) {
    if (!mayWrite) {
      return new Reply.Error("ERR Write commands are not allowed from read-only scripts.");
    }
    budget.steps(((long) argv[1].length + argv[2].length) / BYTES_A_STEP);
    Reply reply = execution.publish(argv[1], argv[2], isNamed(argv, "SPUBLISH"));
    return reply instanceof Reply.Elsewhere
        ? new Reply.Error("ERR Script attempted to access a non local key in a cluster node")
        : reply;
  }

  private static boolean isNamed(byte[][] argv, String name) {
    return Ascii.text(argv[0]).equalsIgnoreCase(name);
  }
}
