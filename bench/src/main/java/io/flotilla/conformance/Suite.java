package io.flotilla.conformance;

import io.flotilla.conformance.SuiteOutput.Event;
import io.flotilla.conformance.SuiteOutput.Kind;
import io.flotilla.testing.TestPorts;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Runs an unmodified copy of Redis's test suite. Its own {@code runtest} runs one file at a time
 * against an external server.
 *
 * <p>With {@code --durable}, an exception fails only the current test and the file continues. Two
 * things can still break a file: a test that hangs, and a test that loses the connection shared by
 * later tests. Such a test counts as failed, and the file is rerun without it, at most {@link
 * #MAX_RUNS} times.
 */
final class Suite {
  /** Suite options that select the tests applicable to an external server. */
  private static final List<String> OPTIONS =
      List.of(
          "--ignore-encoding",
          "--ignore-digest",
          "--durable",
          "--tags",
          "-needs:debug -needs:repl -needs:pfdebug -needs:config-maxmemory -needs:latency -needs:save"
              + " -needs:local-process");

  /** Enough for every file so far. Each run repeats the whole file. */
  private static final int MAX_RUNS = 6;

  /** Longer than any file takes on a slow host, so exceeding it means a hang. */
  private static final Duration FILE_TIMEOUT = Duration.ofMinutes(20);

  private static final Pattern EXCLUDING_TAG = Pattern.compile("external:skip|needs:[a-z-]+");
  private static final Pattern VERSION = Pattern.compile("REDIS_VERSION \"([^\"]+)\"");
  private static final Pattern LOST_CONNECTION =
      Pattern.compile(
          "I/O error|broken pipe|connection reset|Bad protocol", Pattern.CASE_INSENSITIVE);

  private final Path directory;
  private final Path logs;
  private final Duration testTimeout;
  private final List<String> launchCommand;
  private final UnaryOperator<String> edit;

  /**
   * Creates a runner.
   *
   * @param directory contains {@code runtest} and {@code tests}
   * @param logs directory for the suite's output
   * @param testTimeout how long a test may produce no output before it counts as hung
   * @param launchCommand the command that starts the suite, run in {@code directory}
   * @param edit applied to the text of each test file; a file that it changes runs as a copy
   */
  Suite(
      Path directory,
      Path logs,
      Duration testTimeout,
      List<String> launchCommand,
      UnaryOperator<String> edit) {
    if (!Files.exists(directory.resolve("runtest"))) {
      throw new ConformanceException("no test suite found in " + directory);
    }
    this.directory = directory;
    this.logs = logs;
    this.testTimeout = testTimeout;
    this.launchCommand = List.copyOf(launchCommand);
    this.edit = edit;
  }

  /** Returns the suite's Redis version. */
  String version() {
    try {
      Matcher matcher = VERSION.matcher(Files.readString(directory.resolve("src/version.h")));
      if (matcher.find()) {
        return matcher.group(1);
      }
      throw new ConformanceException("no version found in the suite's src/version.h");
    } catch (IOException e) {
      throw new ConformanceException("cannot read the suite's version: " + e, e);
    }
  }

  /** Runs one file. */
  UnitResult runUnit(String unit, Servers servers, List<String> skips) {
    UnitResult result = new UnitResult(unit);
    Set<String> excluded = new LinkedHashSet<>();
    for (int runs = 1; ; runs++) {
      List<String> names = new ArrayList<>(skips);
      names.addAll(excluded);
      long startNanos = System.nanoTime();
      SuiteOutput output;
      try (ServerUnderTest server = servers.forRunOf(result.unit())) {
        long before = server.coordinatedRequests();
        output = SuiteOutput.of(runOnce(result.unit(), server.endpoint(), names, runs));
        result.setCoordinatedRequests(server.coordinatedRequests() - before);
      }
      result.add(output, excluded, (System.nanoTime() - startNanos) / 1e9);
      String culprit = culprit(output);
      if (culprit.isEmpty() || excluded.contains(culprit)) {
        return result;
      }
      if (output.inProgress() != null) {
        result.markHung(culprit);
      }
      if (runs == MAX_RUNS) {
        return result;
      }
      excluded.add(culprit);
    }
  }

  /** Returns the test that kept later tests from running properly, or "" if there is none. */
  private static String culprit(SuiteOutput output) {
    if (output.inProgress() != null) {
      return output.inProgress();
    }
    List<Event> events = output.events();
    for (int i = 0; i < events.size() - 1; i++) {
      Event event = events.get(i);
      if (event.kind() == Kind.FAILED
          && LOST_CONNECTION.matcher(event.details()).find()
          && events.get(i + 1).kind() == Kind.FAILED) {
        return event.name();
      }
    }
    return "";
  }

  /**
   * Returns the file to run. For {@link Units#UNTAGGED}, this is a copy without the excluding tags.
   */
  private String fileOf(String unit) {
    String copy = unit + "-external";
    try {
      // This charset preserves every byte.
      String text =
          Files.readString(
              directory.resolve("tests/" + unit + ".tcl"), StandardCharsets.ISO_8859_1);
      String edited =
          edit.apply(
              Units.UNTAGGED.contains(unit)
                  ? EXCLUDING_TAG.matcher(text).replaceAll("untagged")
                  : text);
      if (edited.equals(text)) {
        return unit;
      }
      Files.writeString(
          directory.resolve("tests/" + copy + ".tcl"), edited, StandardCharsets.ISO_8859_1);
      return copy;
    } catch (IOException e) {
      throw new ConformanceException(unit + " cannot be copied: " + e, e);
    }
  }

  private List<String> runOnce(String unit, Endpoint server, List<String> skips, int run) {
    Path log = logs.resolve(unit.replace('/', '_') + (run == 1 ? "" : "." + run) + ".log");
    Path skipFile = logs.resolve(unit.replace('/', '_') + ".skips");
    List<String> command = new ArrayList<>(launchCommand);
    command.addAll(List.of("--host", server.host(), "--port", Integer.toString(server.port())));
    command.addAll(OPTIONS);
    command.addAll(List.of("--clients", "1", "--timeout", Long.toString(testTimeout.toSeconds())));
    // The suite picks its own port relative to this one.
    command.addAll(List.of("--baseport", Integer.toString(TestPorts.ranges(PORTS + 1, 0) + PORTS)));
    command.addAll(List.of("--skipfile", skipFile.toString(), "--single", fileOf(unit)));
    try {
      Files.createDirectories(logs);
      Files.write(skipFile, skips, StandardCharsets.UTF_8);
      ProcessBuilder builder =
          new ProcessBuilder(command)
              .directory(directory.toFile())
              .redirectInput(ProcessBuilder.Redirect.from(new File("/dev/null")))
              .redirectErrorStream(true)
              .redirectOutput(log.toFile());
      builder.environment().put("TERM", "dumb"); // no colors
      Process process = builder.start();
      if (!process.waitFor(FILE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)) {
        process.descendants().forEach(ProcessHandle::destroyForcibly);
        process.destroyForcibly().waitFor();
      }
      return new String(Files.readAllBytes(log), StandardCharsets.UTF_8).lines().toList();
    } catch (IOException e) {
      throw new ConformanceException("cannot run the suite: " + e, e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new ConformanceException("interrupted", e);
    }
  }

  /** The suite takes one of the 32 ports below its base port. */
  private static final int PORTS = 32;
}
