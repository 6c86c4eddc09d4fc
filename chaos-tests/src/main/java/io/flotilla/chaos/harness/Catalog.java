package io.flotilla.chaos.harness;

import io.flotilla.chaos.nemesis.Faults;
import io.flotilla.chaos.workload.Workloads;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Describes the faults and the seeded bugs, for {@code bin/chaos --list} and docs/chaos.md. */
final class Catalog {
  private static final String ANYWHERE = "With processes or containers";
  private static final String PROCESSES = "Only with processes";
  private static final String CONTAINERS = "Only with containers";

  private Catalog() {}

  /** Returns the effect of each fault by name, from the lines of {@code faults.txt}. */
  static Map<String, String> effects() {
    try (InputStream file =
        Objects.requireNonNull(Catalog.class.getResourceAsStream("faults.txt"))) {
      Map<String, String> effects = new LinkedHashMap<>();
      new String(file.readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .map(line -> line.split(": ", 2))
          .forEach(fields -> effects.put(fields[0], fields[1]));
      return effects;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Map<String, Map<String, String>> effectsByAvailability() {
    Map<String, Map<String, String>> groups = new LinkedHashMap<>();
    effects()
        .forEach((name, effect) ->
            groups
                .computeIfAbsent(availability(name), group -> new LinkedHashMap<>())
                .put(name, effect));
    return groups;
  }

  private static String availability(String fault) {
    if (!Faults.isAvailable(fault, true)) {
      return PROCESSES;
    }
    return Faults.isAvailable(fault, false) ? ANYWHERE : CONTAINERS;
  }

  /** Returns the output of {@code --list}. */
  static String list() {
    StringBuilder text = new StringBuilder();
    effectsByAvailability()
        .forEach((group, effects) -> {
          text.append(group).append(", --faults:\n");
          effects.forEach((name, effect) -> text.append(entry(name, effect)));
          text.append('\n');
        });
    text.append("Opt-in faults, which run only if named:\n");
    Faults.optIn().forEach((name, reason) -> text.append(entry(name, reason)));
    text.append("\nWorkloads: ").append(String.join(", ", Workloads.all().keySet()));
    text.append("\n\nInjected bugs, --self-test:\n");
    for (SeededFault bug : SeededFault.all()) {
      String run = "faults: " + names(bug.faults()) + "; workloads: " + names(bug.workloads());
      text.append(entry(bug.name(), sentence(bug.description()) + " (" + run + ")"));
    }
    text.append("\nRelease runs, --release:\n");
    for (ReleaseRun run : ReleaseRun.ALL) {
      text.append(entry(run.name(), run.time().toMinutes() + " minutes of " + names(run.faults())));
    }
    return text.toString();
  }

  private static String entry(String name, String text) {
    return "  %-24s%s\n".formatted(name, text);
  }

  private static String names(List<String> names) {
    return names.isEmpty() ? "none" : String.join(",", names);
  }

  private static String sentence(String clause) {
    return Character.toUpperCase(clause.charAt(0)) + clause.substring(1) + ".";
  }

  /** Returns one Markdown table of faults for each kind of cluster. */
  static String faultTables() {
    StringBuilder text =
        new StringBuilder(
            "Faults marked \\* run only if `--faults` names them. Those marked † never overlap"
                + " with another.\n");
    effectsByAvailability()
        .forEach((group, effects) -> {
          text.append("\n| Fault | ").append(group).append(" |\n|---|---|\n");
          effects.forEach((name, effect) ->
              text.append(
                  "| `%s`%s%s | %s |\n"
                      .formatted(
                          name,
                          Faults.optIn().containsKey(name) ? "\\*" : "",
                          Faults.runsAlone(name) ? "†" : "",
                          effect)));
        });
    return text.toString();
  }
}
