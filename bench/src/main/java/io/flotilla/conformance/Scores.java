package io.flotilla.conformance;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * Recorded scores by shard count. {@code bin/conformance --update} writes them; they are never
 * edited by hand.
 *
 * @param version the Redis version of the suite
 */
record Scores(String version, SortedMap<Integer, Score> byShards) {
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

  static void write(Path file, String text) {
    try {
      Files.writeString(file, text, StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new ConformanceException(file + " cannot be written: " + e, e);
    }
  }
}
