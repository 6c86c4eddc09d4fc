package io.flotilla.testing.plan;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Checks and updates the durations file. The script {@code .ci/plan} documents the commands. */
public final class PlanCommand {
  static final String RECORDED = ".ci/durations";
  static final String MEASURED = "target/durations";

  private static final String HEADER =
      "# TIER SECONDS KIND MODULE NAME. Written by .ci/plan; see docs/testing.md#time-budgets.";

  private PlanCommand() {}

  /** Runs a command in the repository's root. */
  public static void main(String[] arguments) throws IOException {
    System.exit(run(Path.of(""), String.join(" ", arguments), System.out));
  }

  static int run(Path root, String command, PrintStream out) throws IOException {
    try {
      Plan plan = new Plan(read(root, RECORDED));
      Measurements measurements =
          new Measurements(Files.exists(root.resolve(MEASURED)) ? read(root, MEASURED) : List.of());
      switch (command) {
        case "check" -> {}
        case "record" -> update(root, plan, measurements.changes(plan));
        case "record --reference" -> update(root, plan, measurements.unscaled());
        default ->
            throw new IllegalArgumentException(
                "unknown command \"" + command + "\"; see .ci/plan --help");
      }
      return report(plan, measurements, out);
    } catch (IllegalArgumentException e) {
      out.println(".ci/plan: " + e.getMessage());
      return 64;
    }
  }

  /** Reads a file of entries, and omits the classes that have been deleted or renamed. */
  static List<Entry> read(Path root, String file) throws IOException {
    List<Entry> entries = new ArrayList<>();
    List<String> lines = Files.readAllLines(root.resolve(file));
    for (int i = 0; i < lines.size(); i++) {
      String line = lines.get(i);
      if (line.isBlank() || line.startsWith("#")) {
        continue;
      }
      try {
        entries.add(Entry.parse(line));
      } catch (IllegalArgumentException e) {
        throw new IllegalArgumentException(file + ":" + (i + 1) + ": " + e.getMessage(), e);
      }
    }
    entries.removeIf(entry -> !entry.job().existsIn(root));
    return entries;
  }

  private static void update(Path root, Plan plan, Map<Job, Double> changes) throws IOException {
    // Rounded as in the file, so that a full part still fits when it is read back.
    changes.forEach((job, seconds) -> plan.record(job, Math.round(seconds * 100) / 100.0));
    plan.rebalance();
    Files.write(
        root.resolve(RECORDED),
        Stream.concat(Stream.of(HEADER), plan.entries().stream().map(Entry::toString)).toList());
  }

  private static int report(Plan plan, Measurements measurements, PrintStream out) {
    out.println("Part  Jobs  Seconds  Budget");
    for (String part : plan.parts()) {
      out.printf(
          "%-4s %5d %8.0f %7d%n",
          part, plan.entries(part).size(), plan.seconds(part), Plan.budget(part));
    }
    List<String> violations = plan.violations(measurements.jobs());
    if (violations.isEmpty()) {
      return 0;
    }
    violations.forEach(out::println);
    out.println(
        "Run .ci/plan record. If a part is still too long, split its longest class, or change the"
            + " tier of a fixed or core class to none and record again.");
    return 1;
  }
}
