package io.flotilla.node.commands;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** The processor time of this process, and the memory of its machine. */
record ProcessUsage(double userSeconds, double systemSeconds) {
  /** The machine's memory, or the container's limit. */
  static final long SYSTEM_BYTES =
      ((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean()).getTotalMemorySize();

  /** Linux's USER_HZ. */
  private static final double TICKS_PER_SECOND = 100;

  /** Where utime stands among the words behind the program's name; stime follows. See proc(5). */
  private static final int USER_TICKS_AT = 11;

  /** As Linux counts; elsewhere Java knows the sum only, which is told as the user's. */
  static ProcessUsage now() {
    try {
      String stat = Files.readString(Path.of("/proc/self/stat"), StandardCharsets.ISO_8859_1);
      String[] words = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
      return new ProcessUsage(
          Long.parseLong(words[USER_TICKS_AT]) / TICKS_PER_SECOND,
          Long.parseLong(words[USER_TICKS_AT + 1]) / TICKS_PER_SECOND);
    } catch (IOException notLinux) {
      Duration both = ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO);
      return new ProcessUsage(both.toNanos() / 1e9, 0);
    }
  }
}
