package io.flotilla.node.commands;

import com.sun.management.OperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** The CPU time and resident memory of this process, and the memory size of its host. */
public record ProcessUsage(double userSeconds, double systemSeconds, long residentBytes) {
  /** The host's memory, or the container's limit. */
  static final long SYSTEM_BYTES =
      ((OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean()).getTotalMemorySize();

  /** Linux's USER_HZ. */
  private static final double TICKS_PER_SECOND = 100;

  /** Index of utime among the fields after the command name; stime follows it. See proc(5). */
  private static final int UTIME_INDEX = 11;

  private static final long PAGE_BYTES = 4096;

  /**
   * Reads /proc, and so must not be called on an event loop. On other systems, the total CPU time
   * is reported as user time, and the heap's size as resident.
   */
  public static ProcessUsage now() {
    try {
      String stat = Files.readString(Path.of("/proc/self/stat"), StandardCharsets.ISO_8859_1);
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
      String[] pages =
          Files.readString(Path.of("/proc/self/statm"), StandardCharsets.US_ASCII).split(" ", 3);
      return new ProcessUsage(
          Long.parseLong(fields[UTIME_INDEX]) / TICKS_PER_SECOND,
          Long.parseLong(fields[UTIME_INDEX + 1]) / TICKS_PER_SECOND,
          Long.parseLong(pages[1]) * PAGE_BYTES);
    } catch (IOException | NumberFormatException notLinux) {
      Duration total = ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO);
      return new ProcessUsage(total.toNanos() / 1e9, 0, Runtime.getRuntime().totalMemory());
    }
  }
}
