package io.flotilla.node.raft;

import java.lang.management.LockInfo;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.util.Arrays;
import java.util.List;

/** Finds the threads that wait for a monitor which the test holds. */
final class BlockedThreads {
  private BlockedThreads() {}

  /** The names of the threads that are blocked on the monitor. */
  static List<String> on(Object monitor) {
    return Arrays.stream(ManagementFactory.getThreadMXBean().dumpAllThreads(false, false))
        .filter(thread -> {
          LockInfo waits = thread.getLockInfo();
          return thread.getThreadState() == Thread.State.BLOCKED
              && waits != null
              && waits.getIdentityHashCode() == System.identityHashCode(monitor);
        })
        .map(ThreadInfo::getThreadName)
        .toList();
  }
}
