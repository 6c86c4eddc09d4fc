package io.flotilla.chaos.harness;

import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Runs plans one after another, each in its own JVM, so that no failure affects the next one. */
final class ReleaseRunner {
  private ReleaseRunner() {}

  /**
   * Writes the reports to a directory that is named after the build.
   *
   * @param plans the plans by name
   * @return whether all runs passed
   */
  static boolean run(Map<String, Plan> plans, Path reports, PrintStream out)
      throws IOException, InterruptedException {
    String build = Testbed.digest(Launcher.distribution());
    Plan first = plans.values().iterator().next();
    Path directory = reports.resolve("release-" + build);
    List<String> failed = new ArrayList<>();
    for (Map.Entry<String, Plan> each : plans.entrySet()) {
      out.println("release: starting " + each.getKey());
      boolean passed = passes(each.getValue(), directory);
      out.println("release: " + each.getKey() + (passed ? " passed" : " FAILED"));
      if (!passed) {
        failed.add(each.getKey());
      }
      if (!Testbed.digest(Launcher.distribution()).equals(build)) {
        out.println("release: stopped, because the sources changed; discard " + directory);
        return false;
      }
    }
    if (!failed.isEmpty()) {
      out.println(
          "to run the failed ones again: bin/chaos --release="
              + String.join(",", failed)
              + (first.hasLocalReads() ? " --local-reads " + first.localReads() : ""));
    }
    out.println("to publish: bin/chaos --publish " + directory);
    return failed.isEmpty();
  }

  private static boolean passes(Plan plan, Path directory)
      throws IOException, InterruptedException {
    List<String> command = new ArrayList<>(List.of(plan.command().split(" ")));
    command.addAll(List.of("--report", directory.toString()));
    ProcessBuilder builder = new ProcessBuilder(command).inheritIO();
    // The containers must run the build that the report names.
    builder.environment().remove("FLOTILLA_IMAGE");
    Process process = builder.start();
    Thread atExit = new Thread(process::destroy);
    Runtime.getRuntime().addShutdownHook(atExit);
    int exitCode = process.waitFor();
    Runtime.getRuntime().removeShutdownHook(atExit);
    return exitCode == 0;
  }
}
