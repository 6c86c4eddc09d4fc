package io.flotilla.bench.server;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * CPU steal time (the steal column of /proc/stat): the time that the hypervisor gave to other
 * virtual machines. A result measured with high steal time mostly reflects noisy neighbors.
 */
public final class StolenTime {
  private final long stolen;
  private final long all;

  private StolenTime(long stolen, long all) {
    this.stolen = stolen;
    this.all = all;
  }

  /** Returns the current counters, or zeros if the system does not report them. */
  public static StolenTime now() {
    try {
      return of(Files.readString(Path.of("/proc/stat"), StandardCharsets.UTF_8));
    } catch (IOException e) {
      return new StolenTime(0, 0);
    }
  }

  /**
   * Parses /proc/stat. Its first line sums all CPUs: user nice system idle iowait irq softirq
   * steal, followed by guest times, which user already includes.
   */
  static StolenTime of(String stat) {
    String[] cells = stat.lines().findFirst().orElse("").strip().split(" +", -1);
    if (cells.length < 9 || !cells[0].equals("cpu")) {
      return new StolenTime(0, 0);
    }
    long all = 0;
    for (int i = 1; i <= 8; i++) {
      all += Long.parseLong(cells[i]);
    }
    return new StolenTime(Long.parseLong(cells[8]), all);
  }

  /** Returns steal time as a percentage of total CPU time between this sample and a later one. */
  public double percentUntil(StolenTime later) {
    return later.all == all ? 0 : 100.0 * (later.stolen - stolen) / (later.all - all);
  }
}
