package io.flotilla.testing.plan;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.Locale;

/** The tests of one kind in one class, or a step of a script: the unit that has a duration. */
record Job(Kind kind, String module, String name) implements Comparable<Job> {
  private static final Comparator<Job> ORDER =
      Comparator.comparing(Job::kind).thenComparing(Job::module).thenComparing(Job::name);

  enum Kind {
    /** A command that runs alone, such as the compilation. */
    STEP,
    SMOKE,
    INTEGRATION,
    /** Untagged tests at scale 1, for a class whose size depends on the scale. */
    FULL,
    /** Untagged tests as bin/test runs them. */
    UNIT
  }

  static Job parse(String kind, String module, String name) {
    return new Job(Kind.valueOf(kind.toUpperCase(Locale.ROOT)), module, name);
  }

  /** Identifies the Maven execution that runs this job. Executions run one after another. */
  String execution() {
    return (kind == Kind.FULL ? Kind.UNIT : kind) + " " + module;
  }

  /** Returns the seconds that this job counts for until it has a record. */
  double defaultSeconds() {
    return kind == Kind.UNIT ? 3 : 30;
  }

  boolean existsIn(Path root) {
    return kind == Kind.STEP
        || Files.exists(
            root.resolve(module + "/src/test/java/" + name.replace('.', '/') + ".java"));
  }

  @Override
  public int compareTo(Job other) {
    return ORDER.compare(this, other);
  }

  @Override
  public String toString() {
    return kind.name().toLowerCase(Locale.ROOT) + " " + module + " " + name;
  }
}
