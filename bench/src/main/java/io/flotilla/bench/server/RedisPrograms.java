package io.flotilla.bench.server;

import io.flotilla.testing.redis.RedisProcess;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The Redis installation that benchmarks compare with, which FLOTILLA_REDIS_SERVER selects. */
public final class RedisPrograms {
  /** Published results compare with the version that Flotilla reports, or with a later one. */
  private static final int[] OLDEST_PEER = {8, 8};

  private static final Pattern VERSION =
      Pattern.compile("^Redis server v=((\\d{1,4})\\.(\\d{1,4})\\S*)");

  private RedisPrograms() {}

  /** Returns the program that FLOTILLA_REDIS_SERVER names, or else the one on the PATH. */
  public static Path server() {
    return RedisProcess.selectedProgram()
        .orElseThrow(
            () -> new BenchException("no redis-server; install it or set FLOTILLA_REDIS_SERVER"));
  }

  /** Returns redis-cli or redis-benchmark from the server's directory, or else from the PATH. */
  public static String tool(String name) {
    Path sibling = server().resolveSibling(name);
    if (Files.isExecutable(sibling)) {
      return sibling.toString();
    }
    if (!Subprocesses.isInstalled(name)) {
      throw new BenchException(name + " is neither next to " + server() + " nor on the PATH");
    }
    return name;
  }

  /** Fails unless the server and both tools exist. */
  public static void requireInstalled() {
    List.of("redis-cli", "redis-benchmark").forEach(RedisPrograms::tool);
  }

  /** Returns the output of {@code redis-server --version}. */
  public static String versionLine() {
    List<String> command = List.of(server().toString(), "--version");
    return Subprocesses.run(Duration.ofMinutes(1), Path.of("."), command).strip();
  }

  /** Returns the number in a {@link #versionLine}, or throws if it is too old to publish. */
  public static String publishableVersion(String versionLine) {
    Matcher found = VERSION.matcher(versionLine);
    if (found.find()) {
      int[] version = {Integer.parseInt(found.group(2)), Integer.parseInt(found.group(3))};
      if (Arrays.compare(version, OLDEST_PEER) >= 0) {
        return found.group(1);
      }
    }
    throw new BenchException(
        "the peer is '%s'; set FLOTILLA_REDIS_SERVER to the redis-server of Redis %s.%s or later"
            .formatted(versionLine.replaceFirst(" sha=.*", ""), OLDEST_PEER[0], OLDEST_PEER[1]));
  }
}
