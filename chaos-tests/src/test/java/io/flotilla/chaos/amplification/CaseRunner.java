package io.flotilla.chaos.amplification;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.toSet;

import io.flotilla.chaos.amplification.DrainingClient.Outcome;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.testing.amplification.Case;
import io.flotilla.testing.amplification.CaseGenerator;
import io.flotilla.testing.amplification.Coverage;
import io.flotilla.testing.amplification.Dataset;
import io.flotilla.testing.amplification.Mode;
import io.flotilla.testing.amplification.Scale;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Sends generated cases to a cluster, each in every mode. */
final class CaseRunner {
  /**
   * A dataset takes about 4 MiB, so the repetitions of a command that copies one exceed the heap.
   */
  static final Scale SCALE = new Scale(1 << 20, 50_000, 2000, 80, 300);

  /** The pipeline of a slow command is shortened to take about this long. */
  private static final Duration PIPELINE_TIME = Duration.ofSeconds(1);

  private static final int SHORTEST_PIPELINE = 2;

  private final SmallHeapCluster cluster;
  private final Entrance entrance;
  private final Set<String> names;
  private final List<Case> cases = new ArrayList<>();
  private final Coverage coverage = new Coverage();

  /** The datasets on the cluster; null if a case may have changed them. */
  private @Nullable Set<Dataset> loaded;

  private Duration singleRunTime = Duration.ZERO;

  /** The trials that have run, by name. */
  private final Map<String, Trial> trials = new HashMap<>();

  private record Trial(Case testCase, Mode mode) {}

  CaseRunner(SmallHeapCluster cluster, Entrance entrance) throws IOException {
    this.entrance = entrance;
    this.cluster = cluster;
    names =
        RespValue.elements(cluster.call("COMMAND", "LIST")).stream()
            .map(RespValue::text)
            .collect(toSet());
    String nodeId = RespValue.text(cluster.call("CLUSTER", "MYID"));
    cases.addAll(CaseGenerator.shardCases(SCALE));
    cases.addAll(CaseGenerator.nodeCases(SCALE, cluster.address().getPort(), nodeId));
    cases.addAll(new SearchCases(SCALE).cases());
    if (entrance instanceof PlainPorts) {
      cases.addAll(plainCases());
    }
  }

  /** The cases that only a plain port accepts. */
  List<Case> plainCases() {
    return CaseGenerator.plainCases(SCALE, entrance.database());
  }

  /**
   * Returns the node's commands, except container commands, that have no case and are not excluded.
   */
  Set<String> commandsWithoutCase() {
    Set<String> missing = new TreeSet<>(names);
    missing.removeIf(name -> names.stream().anyMatch(other -> other.startsWith(name + "|")));
    missing.removeAll(Coverage.EXCLUDED);
    cases.forEach(each -> missing.remove(commandOf(each)));
    return missing;
  }

  /** Returns all cases in a seeded order that goes round-robin over the commands. */
  List<Case> cases(long seed) {
    List<Case> shuffled = new ArrayList<>(cases);
    Collections.shuffle(shuffled, new Random(seed));
    Map<String, Integer> counts = new HashMap<>();
    Map<String, Integer> roundOfCase = new HashMap<>();
    shuffled.forEach(
        each -> roundOfCase.put(each.name(), counts.merge(commandOf(each), 1, Integer::sum)));
    shuffled.sort(Comparator.comparing(each -> roundOfCase.getOrDefault(each.name(), 0)));
    return shuffled;
  }

  /** The full name of the command under test. */
  String commandOf(Case testCase) {
    List<String> args = testCase.command();
    String name = args.getFirst().toLowerCase(Locale.ROOT);
    String subcommand = args.size() > 1 ? name + "|" + args.get(1).toLowerCase(Locale.ROOT) : "";
    return names.contains(subcommand) ? subcommand : name;
  }

  /** Runs cases until the time is up, prints the rest, and returns the gaps in coverage. */
  List<String> run(List<Case> chosen, Duration timeCap) {
    long start = System.nanoTime();
    Set<String> commands = new TreeSet<>();
    Set<String> unfinished = new HashSet<>();
    int done = 0;
    for (; done < chosen.size() && since(start).compareTo(timeCap) < 0; done++) {
      Case testCase = chosen.get(done);
      commands.add(commandOf(testCase));
      for (Mode mode : Mode.values()) {
        if (testCase.supports(mode)) {
          String name = testCase + " (" + mode + ")";
          trials.put(name, new Trial(testCase, mode));
          run(testCase, mode, name);
        }
      }
      System.out.printf("Passed after %d s: %s%n", since(start).toSeconds(), testCase);
    }
    System.out.printf(
        "%d commands, %d of %d cases, %d trials in %d s%n",
        commands.size(), done, chosen.size(), trials.size(), since(start).toSeconds());
    for (Case skipped : chosen.subList(done, chosen.size())) {
      System.out.println("Skipped at the time cap: " + skipped.name());
    }
    Set<String> finished = chosen.subList(0, done).stream().map(Case::name).collect(toSet());
    cases.stream()
        .filter(each -> !finished.contains(each.name()))
        .forEach(each -> unfinished.add(commandOf(each)));
    commands.removeAll(unfinished);
    commands.remove(SearchCases.CURSOR_COMMAND);
    // A plain port rejects the cluster's commands, so only malformed cases are gaps there.
    return coverage.gaps(entrance instanceof SmallHeapCluster ? commands : Set.of());
  }

  /** Repeats the transactions and scripts that have stalled another client longest. */
  void repeatSlowest(int count, String nameSuffix) {
    for (String name :
        cluster.stepsByStall().stream().filter(this::isOneItem).limit(count).toList()) {
      Trial trial = requireNonNull(trials.get(name));
      run(trial.testCase(), trial.mode(), name + " " + nameSuffix);
    }
  }

  private boolean isOneItem(String name) {
    Trial trial = trials.get(name);
    return trial != null && (trial.mode() == Mode.MULTI || trial.mode() == Mode.SCRIPT);
  }

  private void run(Case testCase, Mode mode, String name) {
    if (!testCase.datasets().equals(loaded)) {
      entrance.load(
          testCase.datasets().stream()
              .flatMap(dataset -> dataset.commands(SCALE).stream())
              .toList());
    }
    long start = System.nanoTime();
    Outcome outcome = cluster.step(name, () -> send(testCase, mode));
    if (mode == Mode.ALONE) {
      singleRunTime = since(start);
      coverage.record(commandOf(testCase), testCase, outcome.error());
    }
    loaded = cluster.step(name, () -> isReadOnly(testCase)) ? testCase.datasets() : null;
  }

  private Outcome send(Case testCase, Mode mode) throws IOException {
    List<List<String>> requests = testCase.requests(mode);
    List<List<String>> all = new ArrayList<>(testCase.prelude());
    switch (mode) {
      case PIPELINE -> {
        long length = PIPELINE_TIME.dividedBy(singleRunTime.plusNanos(1));
        all.addAll(requests.subList(0, Math.clamp(length, SHORTEST_PIPELINE, requests.size())));
      }
      case MULTI -> {
        all.add(List.of("MULTI"));
        all.addAll(SearchCases.transaction(testCase));
        all.add(List.of("EXEC"));
      }
      case ALONE, SCRIPT, BLOCKED -> all.addAll(requests);
    }
    try (BlockedClients blocked = new BlockedClients(entrance)) {
      blocked.block(testCase.blocked(mode));
      return entrance.send(all);
    }
  }

  private boolean isReadOnly(Case testCase) throws IOException {
    RespValue info =
        RespValue.elements(cluster.call("COMMAND", "INFO", commandOf(testCase))).getFirst();
    return testCase.prelude().isEmpty()
        && testCase.trigger().isEmpty()
        && RespValue.elements(RespValue.elements(info).get(2))
            .contains(new RespValue.Simple("readonly"));
  }

  private static Duration since(long startNanos) {
    return Duration.ofNanos(System.nanoTime() - startNanos);
  }
}
