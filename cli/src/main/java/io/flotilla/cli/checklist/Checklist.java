package io.flotilla.cli.checklist;

import io.flotilla.cli.client.ExitCode;
import io.flotilla.proto.admin.ClusterStatus;
import io.flotilla.proto.admin.Health;
import io.flotilla.proto.archiving.ArchiveStatus;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The results of all checks for one cluster. */
public record Checklist(String clusterId, List<Item> items, ExitCode exitCode) {
  /**
   * The result of one check.
   *
   * @param findings the most severe first; not empty, even if the check is skipped
   */
  public record Item(Check check, Result result, List<Finding> findings) {}

  /**
   * Evaluates every check.
   *
   * @param archive null if the cluster did not report it
   * @param strict whether a warning has the exit code of a failure
   */
  public static Checklist of(
      ClusterStatus status,
      @Nullable ArchiveStatus archive,
      Collection<Check> skipped,
      boolean strict) {
    List<Item> items =
        Stream.of(Check.values())
            .map(check -> item(check, check.evaluate(status, archive), skipped.contains(check)))
            .toList();
    List<Result> results = items.stream().map(Item::result).toList();
    ExitCode exitCode = ExitCode.OK;
    if (status.getHealth() == Health.HEALTH_DOWN && !skipped.contains(Check.HEALTH)) {
      exitCode = ExitCode.DOWN;
    } else if (results.contains(Result.FAILURE) || (strict && results.contains(Result.WARNING))) {
      exitCode = ExitCode.DEGRADED;
    } else if (results.contains(Result.UNKNOWN)) {
      exitCode = ExitCode.INCOMPLETE;
    }
    return new Checklist(status.getClusterId(), items, exitCode);
  }

  private static Item item(Check check, List<Finding> findings, boolean skipped) {
    List<Finding> sorted =
        findings.stream().sorted(Comparator.comparing(Finding::result).reversed()).toList();
    return new Item(check, skipped ? Result.SKIPPED : sorted.getFirst().result(), sorted);
  }
}
