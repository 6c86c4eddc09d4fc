package io.flotilla.node.raft;

import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Terminates the process after a fatal error: the state machine threw during apply, the log cannot
 * be written, or the Raft server closed itself.
 *
 * <p>Continuing would be worse: an {@code Error} during apply leaves partially updated state that
 * diverges from the other replicas, and fsync cannot be trusted after it has failed once
 * (docs/internals/replication.md#resource-limits). A supervisor restarts the process, which then
 * replays its log or refuses to start. This is an interface only so that tests can survive a halt;
 * if the call returns, the affected group makes no further progress.
 */
@FunctionalInterface
public interface Halt {
  /** Exit status of a node that halted itself: EX_SOFTWARE of sysexits.h. */
  int EXIT_STATUS = 70;

  /** Logs the reason and terminates the process. May be called from any thread. */
  void halt(String reason, @Nullable Throwable cause);

  /**
   * The production implementation: logs, then halts the JVM without shutdown hooks, which could
   * block on the broken component.
   */
  static Halt ofProcess() {
    return ofProcess("Restart it", EXIT_STATUS);
  }

  /** Same, with this advice for the operator and this exit status. */
  static Halt ofProcess(String advice, int exitStatus) {
    Logger log = LoggerFactory.getLogger(Halt.class);
    return (reason, cause) -> {
      log.error(
          "halting this node: {}. {}; see docs/troubleshooting.md#a-node-exits",
          reason,
          advice,
          cause);
      System.err.println("flotilla: halting this node: " + reason + ". " + advice);
      Runtime.getRuntime().halt(exitStatus);
    };
  }
}
