package io.flotilla.bench;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.RedisPrograms;
import io.flotilla.bench.server.RunIdentity;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.testing.Processor;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Describes the host and software versions that a result was measured on. */
final class HostInfo {
  private HostInfo() {}

  /** Returns the host properties by name, in display order. */
  static Map<String, String> properties() {
    Map<String, String> properties = new LinkedHashMap<>();
    properties.put("time", Instant.now().toString());
    properties.put(
        "processor",
        Processor.model() + ", " + Runtime.getRuntime().availableProcessors() + " in use");
    properties.put("memory", firstLine("/proc/meminfo").replaceAll("\\s+", " "));
    properties.put("load before", firstLine("/proc/loadavg"));
    properties.put(
        "system", System.getProperty("os.name") + " " + System.getProperty("os.version"));
    properties.put("disk", fileSystem());
    properties.put("java", String.valueOf(Runtime.version()));
    properties.put(
        "redis",
        RedisProcess.selectedProgram().isPresent() ? RedisPrograms.versionLine() : "not installed");
    properties.put(
        "flotilla",
        outputOf(Launcher.path().toString(), "--version").lines().findFirst().orElse(""));
    properties.put("commit", commit());
    properties.put("build", RunIdentity.build(Path.of(".")));
    for (String variable : List.of("FLOTILLA_NODE_OPTS", "FLOTILLA_AOT", "FLOTILLA_DIST")) {
      properties.put(variable, System.getenv().getOrDefault(variable, ""));
    }
    return properties;
  }

  private static String fileSystem() {
    try {
      return Files.getFileStore(Path.of(System.getProperty("java.io.tmpdir"))).type();
    } catch (IOException e) {
      return "unknown: " + e;
    }
  }

  private static String firstLine(String file) {
    try {
      return Files.readAllLines(Path.of(file)).getFirst().strip();
    } catch (IOException e) {
      return "unknown";
    }
  }

  private static String outputOf(String... command) {
    return Subprocesses.run(Duration.ofMinutes(5), Path.of("."), List.of(command)).strip();
  }

  /** Relies on bin/bench running in the root of the source tree. */
  private static String commit() {
    try {
      return outputOf("git", "describe", "--always", "--dirty");
    } catch (BenchException e) {
      return "not a git tree";
    }
  }
}
