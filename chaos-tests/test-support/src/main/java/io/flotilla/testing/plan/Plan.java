package io.flotilla.testing.plan;

import static java.util.stream.Collectors.groupingBy;

import io.flotilla.testing.plan.Job.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.DoubleSummaryStatistics;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The assignment of jobs to the parts of CI: bin/test, the linters, the core and the shares.
 *
 * <p>A job stays in its share until that exceeds its budget. Distributing all jobs again after each
 * change would let a class miss any number of rotations, and would move a failing class out of the
 * share that must be repeated.
 */
final class Plan {
  static final String TEST = "test";

  // Budgets, in seconds on the reference host. One CI run uses each of them once.
  static final int TEST_SECONDS = 200;
  static final int LINT_SECONDS = 500;
  static final int CORE_SECONDS = 510;
  static final int SHARE_SECONDS = 500;
  static final int UNRECORDED_SECONDS = 90;

  private static final Comparator<Entry> SHORTEST_FIRST =
      Comparator.comparingDouble(Entry::seconds);

  private final Map<Job, Entry> entries = new TreeMap<>();

  Plan(Collection<Entry> recorded) {
    for (Entry entry : recorded) {
      if (entries.put(entry.job(), entry) != null) {
        throw new IllegalArgumentException(entry.job() + " is recorded twice");
      }
    }
  }

  List<Entry> entries() {
    return List.copyOf(entries.values());
  }

  List<Entry> entries(String part) {
    return select(entry -> entry.part().equals(part));
  }

  @Nullable Entry entry(Job job) {
    return entries.get(job);
  }

  List<String> parts() {
    List<String> parts = new ArrayList<>(List.of(TEST, Entry.LINT, Entry.CORE));
    parts.addAll(shares());
    return parts;
  }

  static int budget(String part) {
    return switch (part) {
      case TEST -> TEST_SECONDS;
      case Entry.LINT -> LINT_SECONDS;
      case Entry.CORE -> CORE_SECONDS;
      default -> SHARE_SECONDS;
    };
  }

  /**
   * Returns a part's duration in the worst order, in which each execution starts its longest class
   * last (Graham's bound for list scheduling).
   */
  double seconds(String part) {
    double total = 0;
    for (List<Entry> execution :
        entries(part).stream().collect(groupingBy(entry -> entry.job().execution())).values()) {
      DoubleSummaryStatistics seconds =
          execution.stream().mapToDouble(Entry::seconds).summaryStatistics();
      int forks = execution.getFirst().forks();
      double others = execution.size() <= forks ? 0 : seconds.getSum() - seconds.getMax();
      total += others / forks + seconds.getMax();
    }
    return total;
  }

  /** Returns the exceeded budgets and the jobs that would not run, given the jobs that have run. */
  List<String> violations(Collection<Job> observed) {
    List<String> violations = new ArrayList<>();
    for (String part : parts()) {
      if (exceedsBudget(part)) {
        violations.add(
            "Part %s takes %.0f s, and its budget is %d s."
                .formatted(part, Math.ceil(seconds(part)), budget(part)));
      }
    }
    for (Entry entry : select(candidate -> !runs(candidate))) {
      violations.add(entry.job() + " would not run in tier " + entry.tier() + ".");
    }
    List<Job> unrecorded = observed.stream().filter(job -> !entries.containsKey(job)).toList();
    if (unrecorded.stream().mapToDouble(Job::defaultSeconds).sum() > UNRECORDED_SECONDS) {
      violations.add("Too many classes have no recorded duration: " + unrecorded);
    }
    return violations;
  }

  /** Sets a job's duration. A new job is unassigned until {@link #rebalance}. */
  void record(Job job, double seconds) {
    Entry known = entries.get(job);
    String initial = job.kind() == Kind.SMOKE ? Entry.FIXED : Entry.NONE;
    entries.put(job, new Entry(known == null ? initial : known.tier(), seconds, job));
  }

  /** Assigns the new jobs, and moves jobs out of bin/test and the shares until they fit. */
  void rebalance() {
    fillTest();
    shares().forEach(this::trim);
    // Jobs of one execution are placed together, because each execution ends with idle forks.
    select(entry -> !runs(entry)).stream()
        .sorted(
            Comparator.comparing((Entry entry) -> entry.job().execution())
                .thenComparing(SHORTEST_FIRST.reversed()))
        .forEachOrdered(this::placeInShare);
  }

  /** Gives bin/test the shortest unit test class of each module, and then the shortest of all. */
  private void fillTest() {
    select(entry -> entry.tier().equals(Entry.QUICK)).forEach(entry -> move(entry, Entry.NONE));
    List<Entry> firsts = new ArrayList<>();
    List<Entry> others = new ArrayList<>();
    Set<String> modules = new HashSet<>();
    select(entry ->
            entry.job().kind() == Kind.UNIT
                && (entry.share() > 0 || entry.tier().equals(Entry.NONE)))
        .stream()
        .sorted(SHORTEST_FIRST)
        .forEachOrdered(entry -> (modules.add(entry.job().module()) ? firsts : others).add(entry));
    firsts.forEach(entry -> tryMove(entry, Entry.QUICK));
    others.forEach(entry -> tryMove(entry, Entry.QUICK));
  }

  /** Unassigns the shortest jobs of a share, which are the easiest to place, until it fits. */
  private void trim(String share) {
    while (exceedsBudget(share) && entries(share).size() > 1) {
      move(entries(share).stream().min(SHORTEST_FIRST).orElseThrow(), Entry.NONE);
    }
  }

  private void placeInShare(Entry entry) {
    List<String> shares = shares();
    for (String share : shares) {
      if (tryMove(entry, share)) {
        return;
      }
    }
    move(entry, Integer.toString(shares.isEmpty() ? 1 : Integer.parseInt(shares.getLast()) + 1));
  }

  private boolean tryMove(Entry entry, String tier) {
    move(entry, tier);
    if (exceedsBudget(entry.in(tier).part())) {
      move(entry, entry.tier());
      return false;
    }
    return true;
  }

  private void move(Entry entry, String tier) {
    entries.put(entry.job(), entry.in(tier));
  }

  /**
   * Returns whether the scripts run this kind of job in its tier, or run the class at full size.
   */
  private boolean runs(Entry entry) {
    Job job = entry.job();
    return switch (entry.tier()) {
      case Entry.FIXED ->
          job.kind() == Kind.UNIT || job.kind() == Kind.SMOKE || job.name().equals("compilation");
      case Entry.QUICK -> job.kind() == Kind.UNIT;
      case Entry.LINT -> job.name().equals("linters");
      case Entry.NONE ->
          job.kind() == Kind.UNIT
              && entries.containsKey(new Job(Kind.FULL, job.module(), job.name()));
      default -> job.kind() != Kind.SMOKE;
    };
  }

  private boolean exceedsBudget(String part) {
    // The margin keeps the result independent of the order of a floating-point sum.
    return seconds(part) > budget(part) + 1e-6;
  }

  private List<String> shares() {
    return entries.values().stream()
        .map(Entry::share)
        .filter(share -> share > 0)
        .distinct()
        .sorted()
        .map(String::valueOf)
        .toList();
  }

  private List<Entry> select(Predicate<Entry> filter) {
    return entries.values().stream().filter(filter).toList();
  }
}
