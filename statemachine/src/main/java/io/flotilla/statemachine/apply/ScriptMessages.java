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

  /** Those of all scripts of a transaction wait together. */
  private static final long MOST_ITEM_BYTES = 64 << 20;

  /** What a message that waits takes beside its bytes. */
  private static final int MESSAGE_BYTES = 64;

  private ScriptMessages() {}

  static boolean isOne(byte[][] argv) {
    return argv.length == 3 && (isNamed(argv, "PUBLISH") || isNamed(argv, "SPUBLISH"));
  }

  static Reply publish(Execution execution, Budget budget, boolean mayWrite, byte[][] argv) {
    if (!mayWrite) {
      return new Reply.Error("ERR Write commands are not allowed from read-only scripts.");
    }
    long bytes = (long) argv[1].length + argv[2].length;
    budget.steps(bytes / BYTES_A_STEP);
    if (execution.publishes(bytes + MESSAGE_BYTES) > MOST_ITEM_BYTES) {
      return new Reply.Error("ERR The scripts of one transaction may publish 64 MiB in all");
    }
    Reply reply = execution.publish(argv[1], argv[2], isNamed(argv, "SPUBLISH"));
    return reply instanceof Reply.Elsewhere
        ? new Reply.Error("ERR Script attempted to access a non local key in a cluster node")
        : reply;
  }

  private static boolean isNamed(byte[][] argv, String name) {
    return Ascii.text(argv[0]).equalsIgnoreCase(name);
  }
}
