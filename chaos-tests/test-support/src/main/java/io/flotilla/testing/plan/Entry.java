package io.flotilla.testing.plan;

import java.util.Locale;

/**
 * A line of the durations file: where a job runs, and how long it takes on the reference host.
 *
 * @param tier one of this class's constants, or the number of a share
 */
record Entry(String tier, double seconds, Job job) {
  /** In bin/test, however long it takes. Assigned by hand. */
  static final String FIXED = "fixed";

  /** In bin/test, as long as it fits. */
  static final String QUICK = "quick";

  /** In every CI run, beside the tests. */
  static final String LINT = "lint";

  /** In every CI run. Assigned by hand. */
  static final String CORE = "core";

  /** Not assigned. In the file, only a class that runs at full size instead may have this tier. */
  static final String NONE = "none";

  private static final String TIERS =
      String.join("|", FIXED, QUICK, LINT, CORE, NONE, "[1-9]\\d{0,2}");

  static Entry parse(String line) {
    String[] fields = line.strip().split("\\s+", -1);
    if (fields.length != 5 || !fields[0].matches(TIERS) || !fields[1].matches("\\d+(\\.\\d+)?")) {
      throw new IllegalArgumentException("expected TIER SECONDS KIND MODULE NAME");
    }
    return new Entry(
        fields[0], Double.parseDouble(fields[1]), Job.parse(fields[2], fields[3], fields[4]));
  }

  /** Returns the number of the job's share, or 0 if it is in none. */
  int share() {
    return Character.isDigit(tier.charAt(0)) ? Integer.parseInt(tier) : 0;
  }

  /** Returns the part of CI whose budget the job counts against. */
  String part() {
    return tier.equals(FIXED) || tier.equals(QUICK) ? Plan.TEST : tier;
  }

  /** Returns how many jobs bin/test runs side by side in this job's execution. */
  int forks() {
    return switch (job.kind()) {
      case STEP -> 1;
      case INTEGRATION -> job.module().equals("node") ? 3 : tier.equals(CORE) ? 1 : 2;
      case SMOKE, FULL, UNIT -> 2;
    };
  }

  Entry in(String newTier) {
    return new Entry(newTier, seconds, job);
  }

  @Override
  public String toString() {
    return String.format(Locale.ROOT, "%-5s %6.2f %s", tier, seconds, job);
  }
}
