package io.flotilla.cli.client;

import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Process exit codes, one for each outcome that a script may need to distinguish.
 *
 * <p>Released numbers never change meaning. The lists in {@code flotilla --help} and in
 * docs/reference/cli.md are generated from this enum.
 */
public enum ExitCode {
  OK(0, "Success"),
  REFUSED(1, "The cluster rejected the request; nothing was changed"),
  USAGE(2, "Invalid command line or value; nothing was changed"),
  UNREACHABLE(
      3, "The cluster or a required node is unreachable; nothing was changed, safe to retry"),
  UNKNOWN_OUTCOME(4, "No response, outcome unknown; check the cluster's state before retrying"),
  DIVERGED(
      5,
      "verify: replicas of a shard hold different data; follow, leave: keys differ from those of the Redis server"),
  INCOMPLETE(
      6,
      "verify, snapshot, node drain, archive start: a node did not respond or could not complete the"
          + " request; archive verify: the archive has gaps; check: a result is unknown"),
  DEGRADED(
      7,
      "status: all slots are served, but another failure may cause an outage; archive status: the archive lags;"
          + " check: a check failed"),
  DOWN(8, "status, check: some slots are not served"),
  LOCAL_FAILURE(
      9,
      "up, down, backup, archive, restore, import, follow, cert, debug-bundle: error with a local process, port"
          + " or file"),
  ITEMS_SKIPPED(
      10,
      "import, restore, follow, acl import: completed, but some data could not be loaded; see the report"),
  PARTIALLY_APPLIED(
      11,
      "import, restore, follow, leave, restart, up, any operation: stopped partway; completed work is kept."
          + " Continue an import or restore with --resume"),
  BAD_FILE(
      12,
      "import, restore, archive: the file or archive is corrupt, or lacks the requested time, or"
          + " contains data that cannot be loaded; nothing was changed");

  private final int number;
  private final String meaning;

  ExitCode(int number, String meaning) {
    this.number = number;
    this.meaning = meaning;
  }

  public int number() {
    return number;
  }

  public String meaning() {
    return meaning;
  }

  /** Returns the help lines in picocli's format, {@code 3:meaning}. */
  public static List<String> helpLines() {
    return Stream.of(values())
        .map(c -> String.format(Locale.ROOT, "%d:%s", c.number, c.meaning))
        .toList();
  }
}
