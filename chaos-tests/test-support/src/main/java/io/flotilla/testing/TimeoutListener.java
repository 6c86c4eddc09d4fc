package io.flotilla.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.time.Duration;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/**
 * Applies {@link TestTimeouts} to every test JVM.
 *
 * <p>JUnit's default timeout (see the parent pom) dumps the threads, interrupts the test and fails
 * it. That does not cover jqwik properties, dynamic tests, or a test that ignores interrupts, such
 * as one in {@code CompletableFuture.join}. So if no test starts or finishes for 20% longer than
 * the limit, this listener dumps the threads, kills the JVM's child processes and halts the JVM,
 * which fails the build.
 */
public final class TimeoutListener implements TestExecutionListener {
  /** The exit code of a halted JVM, as that of timeout(1). */
  static final int EXIT_CODE = 124;

  private final ScheduledThreadPoolExecutor timer =
      new ScheduledThreadPoolExecutor(
          1, Thread.ofPlatform().name("test-timeout").daemon().factory());
  private @Nullable Future<?> pending;

  /** Called by the service loader. */
  public TimeoutListener() {
    timer.setRemoveOnCancelPolicy(true);
  }

  @Override
  public void testPlanExecutionStarted(TestPlan plan) {
    Awaitility.setDefaultTimeout(TestTimeouts.WAIT);
    Awaitility.setDefaultPollDelay(Duration.ZERO);
  }

  @Override
  public void executionStarted(TestIdentifier test) {
    restartTimer(test.getUniqueId());
  }

  @Override
  public void executionFinished(TestIdentifier test, TestExecutionResult result) {
    restartTimer("the cleanup after " + test.getUniqueId());
  }

  @Override
  public void testPlanExecutionFinished(TestPlan plan) {
    cancelTimer();
  }

  private synchronized void restartTimer(String running) {
    cancelTimer();
    Duration limit = TestTimeouts.perTest().multipliedBy(6).dividedBy(5);
    pending = timer.schedule(() -> halt(running, limit), limit.toMillis(), TimeUnit.MILLISECONDS);
  }

  private synchronized void cancelTimer() {
    if (pending != null) {
      pending.cancel(false);
    }
  }

  private static void halt(String running, Duration limit) {
    // Surefire buffers System.err, and halting would discard the buffer.
    PrintStream err = new PrintStream(new FileOutputStream(FileDescriptor.err), true, UTF_8);
    err.println("Halting the test JVM: " + running + " hangs for " + limit.toSeconds() + " s");
    for (ThreadInfo thread : ManagementFactory.getThreadMXBean().dumpAllThreads(false, false)) {
      // ThreadInfo.toString() stops after eight frames.
      err.printf("%n\"%s\" %s", thread.getThreadName(), thread.getThreadState());
      if (thread.getLockOwnerName() != null) {
        err.printf(" on %s, owned by \"%s\"", thread.getLockName(), thread.getLockOwnerName());
      }
      err.println();
      for (StackTraceElement frame : thread.getStackTrace()) {
        err.println("    at " + frame);
      }
    }
    ProcessHandle.current().descendants().forEach(ProcessHandle::destroyForcibly);
    Runtime.getRuntime().halt(EXIT_CODE);
  }
}
