package io.flotilla.node.diagnostics;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.io.IOException;
import java.io.InputStream;
import java.lang.management.LockInfo;
import java.lang.management.ManagementFactory;
import java.lang.management.MonitorInfo;
import java.lang.management.ThreadInfo;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Dumps the stacks of all threads. Locks appear only as class names and identity hashes. */
final class ThreadDump {
  /** Enough for any stack except a runaway recursion. */
  private static final int MAX_FRAMES = 256;

  /** Enough for about a thousand virtual threads. */
  private static final int MAX_FILE_BYTES = 2 << 20;

  private static final Pattern THREAD_START = Pattern.compile("(?m)^(?=#\\d+ \")");
  private static final Pattern VIRTUAL = Pattern.compile("#\\d+ \".*\" virtual");

  private ThreadDump() {}

  static String take() {
    StringBuilder text = new StringBuilder("Platform threads\n\n");
    // Finding the owners of all java.util.concurrent locks would pause the node for a heap walk.
    for (ThreadInfo thread :
        ManagementFactory.getThreadMXBean().dumpAllThreads(true, false, MAX_FRAMES)) {
      append(text, thread);
    }
    text.append("Virtual threads\n\n");
    try {
      text.append(virtualThreads());
    } catch (IOException e) {
      text.append("Not available, because the temporary directory is not writable: ")
          .append(e.getMessage())
          .append('\n');
    }
    return text.toString();
  }

  private static void append(StringBuilder text, ThreadInfo thread) {
    text.append('#').append(thread.getThreadId());
    text.append(" \"").append(thread.getThreadName()).append("\" ").append(thread.getThreadState());
    LockInfo awaited = thread.getLockInfo();
    if (awaited != null) {
      text.append(" on ").append(awaited);
    }
    if (thread.getLockOwnerId() >= 0) {
      text.append(" held by #").append(thread.getLockOwnerId());
    }
    text.append('\n');
    StackTraceElement[] stack = thread.getStackTrace();
    MonitorInfo[] monitors = thread.getLockedMonitors();
    for (int depth = 0; depth < stack.length; depth++) {
      text.append("    at ").append(stack[depth]).append('\n');
      for (MonitorInfo monitor : monitors) {
        if (monitor.getLockedStackDepth() == depth) {
          text.append("    - locked ").append(monitor).append('\n');
        }
      }
    }
    text.append('\n');
  }

  /** The JDK lists virtual threads only in a dump that it writes to a file. */
  private static String virtualThreads() throws IOException {
    Path directory = Files.createTempDirectory("flotilla-threads-").toAbsolutePath();
    Path file = directory.resolve("threads.txt");
    try {
      ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
          .dumpThreads(file.toString(), HotSpotDiagnosticMXBean.ThreadDumpFormat.TEXT_PLAIN);
      try (InputStream in = Files.newInputStream(file)) {
        return THREAD_START
            .splitAsStream(new String(in.readNBytes(MAX_FILE_BYTES), StandardCharsets.UTF_8))
            .filter(thread -> VIRTUAL.matcher(thread).lookingAt())
            .collect(Collectors.joining());
      }
    } finally {
      Files.deleteIfExists(file);
      Files.delete(directory);
    }
  }
}
