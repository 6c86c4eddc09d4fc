package io.flotilla.chaos.harness;

import io.flotilla.chaos.check.Liveness;
import io.flotilla.chaos.nemesis.Faults;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Validates the harness: injects each {@link SeededFault} into a copy of the product and requires
 * that fault's chaos run to detect it.
 */
final class SelfTest {
  /** Interleavings differ between runs, so a bug may go undetected once. */
  private static final int ATTEMPTS = 2;

  private static final int NODES = 3;

  /** Length to which the first violation is truncated; the run's own output has the full text. */
  private static final int MAX_SHOWN_CHARS = 160;

  private final Path root;
  private final Path distribution;
  private final Path work;
  private final Map<String, String> settings;
  private final Duration roundTrip;
  private final PrintStream out;

  /**
   * @param distribution the unmodified distribution
   * @param work an empty directory
   * @param settings additional node settings
   * @param roundTrip the constant delay between nodes
   */
  SelfTest(
      Path root,
      Path distribution,
      Path work,
      Map<String, String> settings,
      Duration roundTrip,
      PrintStream out) {
    this.roundTrip = roundTrip;
    this.settings = Map.copyOf(settings);
    this.root = root;
    this.distribution = distribution;
    this.work = work;
    this.out = out;
  }

  /** The result for one seeded fault. */
  record Detection(SeededFault fault, boolean isFound, int attempts, String evidence) {}

  /** Tests the given faults sequentially. */
  List<Detection> run(List<SeededFault> faults, long seed) throws IOException {
    List<Detection> all = new ArrayList<>();
    for (SeededFault fault : faults) {
      Detection found = run(fault, seed);
      out.printf(
          "self-test: %s: %s (%s)%n",
          fault.name(), found.isFound ? "found" : "NOT FOUND", found.evidence);
      all.add(found);
    }
    return all;
  }

  private Detection run(SeededFault fault, long seed) throws IOException {
    out.println("self-test: " + fault.name() + ": " + fault.description());
    Path faultDirectory = Files.createDirectories(work.resolve(fault.name()));
    List<SeededFault.Edit> edits = new ArrayList<>(fault.edits());
    edits.addAll(InstrumentedBuilds.edits(Faults.extras(fault.faults())));
    Map<String, String> environment =
        InstrumentedBuilds.build(fault.name(), edits, root, distribution, faultDirectory);
    Map<String, String> runSettings = new TreeMap<>(settings);
    boolean acrossShards = fault.clients() == SeededFault.Clients.ACROSS_SHARDS;
    if (acrossShards) {
      runSettings.put(Plan.SHARDS, "3");
    }
    for (int attempt = 1; attempt <= ATTEMPTS; attempt++) {
      Plan plan =
          new Plan(
              false,
              fault.plain(),
              acrossShards ? 1 : NODES,
              Duration.ofSeconds(fault.seconds()),
              fault.faults(),
              fault.workloads(),
              seed + attempt,
              runSettings,
              Liveness.LIMIT,
              roundTrip,
              Plan.ARCHIVE_POINTS,
              LocalReadsCheck.OFF);
      Path nodes = Files.createDirectories(faultDirectory.resolve("nodes-" + attempt));
      Result result = new ChaosRun(plan, nodes, environment, out).runUntil(fault::isDetectedBy);
      Optional<String> proof = result.violations().stream().filter(fault::isDetectedBy).findFirst();
      if (proof.isPresent()) {
        String first = proof.get();
        return new Detection(
            fault, true, attempt, first.substring(0, Math.min(MAX_SHOWN_CHARS, first.length())));
      }
    }
    return new Detection(fault, false, ATTEMPTS, "not detected in " + ATTEMPTS + " runs");
  }
}
