package io.flotilla.conformance;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A way to run the suite. Each has its own exclusions and exceptions.
 *
 * @param withoutHashTags whether the suite's files are {@linkplain #edit edited} so that the keys
 *     of a test are on different shards
 */
record Setup(Mode mode, int shards, boolean withoutHashTags) {
  Setup {
    if (withoutHashTags && (mode != Mode.PLAIN || shards == 1)) {
      throw new ConformanceException("--no-hash-tags requires --plain and several --shards");
    }
  }

  /** Whether the suite runs in database 0, the only one that is split over the shards. */
  boolean spansShards() {
    return mode == Mode.PLAIN && shards > 1;
  }

  /** Ends the names of the exceptions, the logs and the results. */
  String suffix() {
    return mode.suffix()
        + (shards == 1 ? "" : "-" + shards + "-shards")
        + editSuffix(withoutHashTags);
  }

  /** Ends the name of the score file, which has a score for each number of shards. */
  static String scoreSuffix(Mode mode, boolean withoutHashTags) {
    return mode.suffix() + editSuffix(withoutHashTags);
  }

  private static String editSuffix(boolean withoutHashTags) {
    return withoutHashTags ? "-no-hash-tags" : "";
  }

  /** Returns the committed list of the tests that pass on real Redis. */
  Path referenceFile(Path lists, String version) {
    return lists.resolve("redis-" + version + mode.suffix() + ".json");
  }

  /** Returns the committed list of the reference's tests that do not pass on Flotilla. */
  Path exceptionsFile(Path lists, String version) {
    return lists.resolve("exceptions-" + version + suffix() + ".json");
  }

  /** Returns the tests that must pass: in each file with recorded exceptions, all the others. */
  NamesByUnit passing(Path lists, String version) {
    return NamesByUnit.readOrNone(referenceFile(lists, version))
        .without(NamesByUnit.readOrNone(exceptionsFile(lists, version)));
  }

  /** Returns the files to run unless the user names some. */
  List<String> units(boolean fast) {
    if (shards > 1 && mode == Mode.CLUSTER) {
      return Units.KEYS;
    }
    return (fast ? Units.FAST : Units.ALL)
        .stream().filter(unit -> !withoutHashTags || Units.HASH_TAGS.contains(unit)).toList();
  }

  SkipList skips(Path lists) {
    List<String> files = new ArrayList<>(List.of("skips.txt", mode.skipsFile()));
    if (spansShards()) {
      files.add("skips-plain-several-shards.txt");
      files.add(withoutHashTags ? "skips-no-hash-tags.txt" : "skips-singledb.txt");
    } else if (shards > 1) {
      files.add("skips-several-shards.txt");
    }
    return files.stream()
        .map(file -> SkipList.read(lists.resolve(file)))
        .reduce(SkipList.NONE, SkipList::and);
  }

  /** Returns the command that starts the suite in its directory. */
  List<String> suiteCommand(Path lists) {
    if (mode == Mode.PLAIN) {
      // Without --singledb, the suite selects database 9, which is on one shard.
      return shards == 1 ? List.of("./runtest") : List.of("./runtest", "--singledb");
    }
    String followMoved = lists.resolve("follow-moved.tcl").toAbsolutePath().toString();
    return shards == 1
        ? List.of("./runtest", "--cluster-mode")
        : List.of("tclsh", followMoved, "--cluster-mode");
  }

  /**
   * Returns the text of a test file as it is run. Without hash tags, the tests that use several
   * databases run too, with database 0 in place of 9. Editing the file, rather than the commands as
   * they are sent, also changes the key names in expected replies. Some tests expect their lengths,
   * which stay.
   */
  String edit(String tests) {
    return withoutHashTags && tests.contains("{t}")
        ? tests
            .replaceAll("\\{(t|tag)}", ".$1.")
            .replace("singledb:skip", "untagged")
            .replace("if {$::singledb}", "if {0}")
            .replaceAll("(?i)\\b(select|swapdb \\d+) 9\\b", "$1 0")
        : tests;
  }
}
