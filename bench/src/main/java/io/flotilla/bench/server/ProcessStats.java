package io.flotilla.bench.server;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Reads process statistics from Linux's /proc. */
public final class ProcessStats {
  /** USER_HZ, which Linux fixes regardless of the kernel's tick rate. */
  private static final double TICKS_PER_SECOND = 100;

  private ProcessStats() {}

  /** Returns the user plus system CPU seconds that the process has used. */
  public static double cpuSeconds(ProcessHandle process) {
    return parseCpuSeconds(read(process, "stat"));
  }

  /** Returns the CPU seconds of a JVM, less those of its live JIT compiler threads. */
  static double cpuSecondsWithoutCompiler(ProcessHandle process) throws IOException {
    double seconds = cpuSeconds(process);
    try (DirectoryStream<Path> threads =
        Files.newDirectoryStream(Path.of("/proc/" + process.pid() + "/task"))) {
      for (Path thread : threads) {
        try {
          String stat = Files.readString(thread.resolve("stat"));
          seconds -= stat.contains(" CompilerThre") ? parseCpuSeconds(stat) : 0;
        } catch (IOException e) {
          // The thread has exited since the directory was listed.
        }
      }
    }
    return seconds;
  }

  private static double parseCpuSeconds(String stat) {
    // The name, in parentheses, may contain spaces. utime and stime are the 12th and 13th fields
    // after it.
    String[] cells = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
    return (Long.parseLong(cells[11]) + Long.parseLong(cells[12])) / TICKS_PER_SECOND;
  }

  /** Returns the CPU seconds that the processes have used together. */
  public static double totalCpuSeconds(List<ProcessHandle> processes) {
    return processes.stream().mapToDouble(ProcessStats::cpuSeconds).sum();
  }

  /** Returns the current resident set size in bytes. */
  public static long residentBytes(ProcessHandle process) {
    return statusBytes(process, "VmRSS");
  }

  /** Returns the largest resident set size so far, in bytes. */
  public static long peakResidentBytes(ProcessHandle process) {
    return statusBytes(process, "VmHWM");
  }

  private static long statusBytes(ProcessHandle process, String field) {
    for (String line : read(process, "status").lines().toList()) {
      if (line.startsWith(field + ":")) {
        return Long.parseLong(line.replaceAll("\\D", "")) * 1024;
      }
    }
    throw new BenchException("process " + process.pid() + " reports no " + field);
  }

  static String read(ProcessHandle process, String file) {
    try {
      return Files.readString(
          Path.of("/proc/" + process.pid() + "/" + file), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new BenchException("process " + process.pid() + " has exited: " + e, e);
    }
  }
}
