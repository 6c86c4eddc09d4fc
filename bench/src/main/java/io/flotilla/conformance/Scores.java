package io.flotilla.conformance;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Recorded scores by shard count, and the reference page and README summary generated from them.
 * {@code bin/conformance --update} writes all three; they are never edited by hand. A test checks
 * that both documents match the score file.
 *
 * @param version the Redis version of the suite
 */
record Scores(String version, SortedMap<Integer, Score> byShards) {
  private static final String BEGIN = "<!-- bin/conformance --update writes this -->";
  private static final String END = "<!-- to here -->";

  Scores {
    byShards = Collections.unmodifiableSortedMap(new TreeMap<>(byShards));
  }

  static Scores read(Path file) {
    try {
      JsonNode root = JsonMapper.shared().readTree(Files.readString(file, StandardCharsets.UTF_8));
      SortedMap<Integer, Score> scores = new TreeMap<>();
      JsonNode shards = root.get("shards");
      for (String count : shards.propertyNames()) {
        scores.put(Integer.valueOf(count), score(shards.get(count)));
      }
      return new Scores(root.get("suite").stringValue(), scores);
    } catch (IOException | JacksonException e) {
      throw new ConformanceException(file + " cannot be read: " + e.getMessage(), e);
    }
  }

  private static Score score(JsonNode units) {
    SortedMap<String, Score.Row> rows = new TreeMap<>();
    for (String unit : units.propertyNames()) {
      JsonNode row = units.get(unit);
      SortedMap<String, Integer> exclusions = new TreeMap<>();
      JsonNode reasons = row.get("left out");
      for (String reason : reasons.propertyNames()) {
        exclusions.put(reason, reasons.get(reason).intValue());
      }
      rows.put(
          unit, new Score.Row(row.get("of").intValue(), row.get("passing").intValue(), exclusions));
    }
    return new Score(rows);
  }

  /**
   * Returns these scores with the rows of a newer score replacing older rows for the same files.
   */
  Scores with(int shards, Score newer) {
    SortedMap<Integer, Score> all = new TreeMap<>(byShards);
    all.merge(shards, newer, Score::with);
    return new Scores(version, all);
  }

  void write(Path file) {
    ObjectNode root = JsonNodeFactory.instance.objectNode();
    root.put("suite", version);
    ObjectNode shards = root.putObject("shards");
    byShards.forEach((count, score) -> {
      ObjectNode units = shards.putObject(count.toString());
      score
          .rows()
          .forEach((unit, row) -> {
            ObjectNode written = units.putObject(unit);
            written.put("of", row.total());
            written.put("passing", row.passing());
            ObjectNode exclusions = written.putObject("left out");
            row.exclusions().forEach(exclusions::put);
          });
    });
    write(file, root.toPrettyString() + "\n");
  }

  /** Regenerates the reference page and the README summary. */
  void writePages(Path page, Path readme) {
    write(page, page());
    write(readme, updateReadme(read("README", readme)));
  }

  private static String read(String what, Path file) {
    try {
      return Files.readString(file, StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new ConformanceException("the " + what + " cannot be read: " + e, e);
    }
  }

  static void write(Path file, String text) {
    try {
      Files.writeString(file, text, StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new ConformanceException(file + " cannot be written: " + e, e);
    }
  }

  /** Returns the README with the text between the two markers regenerated. */
  String updateReadme(String readme) {
    int begin = readme.indexOf(BEGIN);
    int end = readme.indexOf(END);
    if (begin < 0 || end < begin) {
      throw new ConformanceException("the README is missing the score markers");
    }
    return readme.substring(0, begin + BEGIN.length())
        + "\n"
        + readmeSummary()
        + readme.substring(end);
  }

  private String readmeSummary() {
    StringBuilder text = new StringBuilder();
    Score one = byShards.get(1);
    if (one == null) {
      throw new ConformanceException("no score is recorded for one shard");
    }
    text.append("Conformance: of the ")
        .append(one.total())
        .append(" tests of Redis ")
        .append(version)
        .append("'s own suite that pass on a single-node Redis Cluster, **")
        .append(one.passing())
        .append(" pass on one shard**;\n")
        .append(one.total() - one.passing() - one.failed())
        .append(" are excluded for documented reasons, and ")
        .append(one.failed() == 0 ? "none fail" : one.failed() + " fail")
        .append(". ");
    byShards
        .tailMap(2)
        .forEach((shards, score) ->
            text.append(
                "With %s shards, %s of %s tests pass; failures: %s.\n"
                    .formatted(shards, score.passing(), score.total(), score.failed())));
    text.append("See the [exclusions by reason](docs/reference/conformance.md).\n");
    return text.toString();
  }

  /** Returns the reference page as Markdown. */
  String page() {
    StringBuilder page = new StringBuilder();
    page.append("# Conformance\n\n");
    page.append("Generated by `bin/conformance --update`. A test checks that it matches")
        .append(" [score-")
        .append(version)
        .append(".json](../../bench/conformance/score-")
        .append(version)
        .append(".json).\n\n");
    page.append("Redis ")
        .append(version)
        .append(
            "'s own test suite is run against a Flotilla cluster and compared, by test"
                + " name, with the tests that")
        .append(" pass on redis-server running\n")
        .append(
            "as a single-node cluster. Both runs use the tags that apply to an external server.")
        .append(" A test that is not reached counts as failed. Exclusion reasons come from\n")
        .append("[skips.txt](../../bench/conformance/skips.txt) and")
        .append(" [skips-cluster.txt](../../bench/conformance/skips-cluster.txt).\n");
    byShards.forEach((shards, score) -> addScore(page, shards, score));
    return page.toString();
  }

  private static void addScore(StringBuilder page, int shards, Score score) {
    page.append("\n## ").append(shards == 1 ? "One shard" : shards + " shards").append("\n\n");
    if (shards > 1) {
      page.append(
              "Only the files that test keys are run, with the suite's client patched to"
                  + " follow MOVED")
          .append(" (`follow-moved.tcl`). The test RANDOMKEY of\n")
          .append("unit/keyspace fails: it expects one node to return the keys of all shards.\n\n");
    }
    page.append("| of ").append(score.total()).append(" tests | |\n|---:|---|\n");
    page.append("| **").append(score.passing()).append("** | pass |\n");
    page.append("| ").append(score.failed()).append(" | fail, or are not reached |\n");
    List<Map.Entry<String, Integer>> exclusions =
        score.exclusions().entrySet().stream()
            .sorted(
                Map.Entry.<String, Integer>comparingByValue(Comparator.reverseOrder())
                    .thenComparing(Map.Entry.comparingByKey()))
            .toList();
    exclusions.forEach(each ->
        page.append("| ")
            .append(each.getValue())
            .append(" | excluded: ")
            .append(each.getKey())
            .append(" |\n"));
    page.append("\n| file | of | pass | excluded | fail |\n|---|---:|---:|---:|---:|\n");
    score
        .rows()
        .forEach((unit, row) ->
            page.append("| ")
                .append(unit)
                .append(" | ")
                .append(row.total())
                .append(" | ")
                .append(row.passing())
                .append(" | ")
                .append(row.excludedCount())
                .append(" | ")
                .append(row.failed())
                .append(" |\n"));
  }
}
