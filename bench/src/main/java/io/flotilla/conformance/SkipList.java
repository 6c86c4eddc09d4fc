package io.flotilla.conformance;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * List of excluded tests with reasons, one {@code unit | reason | name} per line.
 *
 * <p>The name is a test name, a regular expression after a slash, or {@code *} for the whole file.
 * With the prefix {@code run:} the test still runs, and is excluded if it fails. Blank lines and
 * lines starting with # are ignored. The list's length is published with the score, because an
 * excluded test is no better than a failing one.
 */
record SkipList(List<Line> lines) {
  private static final Pattern LINE_PATTERN =
      Pattern.compile("^(\\S+) \\| ([^|]+) \\| (run: )?(.+)$");

  static final SkipList NONE = new SkipList(List.of());

  /** One entry. {@code runs} is set if later tests depend on the side effects of its tests. */
  record Line(String unit, String reason, String name, boolean runs) {
    boolean wholeUnit() {
      return name.equals("*");
    }

    boolean covers(String test) {
      return wholeUnit()
          || (name.startsWith("/")
              ? Pattern.compile(name.substring(1)).matcher(test).find()
              : name.equals(test));
    }
  }

  SkipList {
    lines = List.copyOf(lines);
  }

  static SkipList read(Path file) {
    try {
      return parse(file.toString(), Files.readAllLines(file, StandardCharsets.UTF_8));
    } catch (IOException e) {
      throw new ConformanceException(file + " cannot be read: " + e, e);
    }
  }

  static SkipList parse(String source, List<String> text) {
    List<Line> lines = new ArrayList<>();
    for (int i = 0; i < text.size(); i++) {
      String line = text.get(i).strip();
      if (line.isEmpty() || line.startsWith("#")) {
        continue;
      }
      var matcher = LINE_PATTERN.matcher(line);
      if (!matcher.matches()) {
        throw new ConformanceException(
            source + ":" + (i + 1) + ": expected `unit | reason | name`, got: " + line);
      }
      lines.add(
          new Line(
              matcher.group(1).strip(),
              matcher.group(2).strip(),
              matcher.group(4).strip(),
              matcher.group(3) != null));
    }
    return new SkipList(lines);
  }

  /** Returns this list followed by another. */
  SkipList and(SkipList more) {
    return new SkipList(Stream.concat(lines.stream(), more.lines.stream()).toList());
  }

  boolean covers(String unit, String test) {
    return lines.stream().anyMatch(line -> line.unit().equals(unit) && line.covers(test));
  }

  boolean coversWhole(String unit) {
    return lines.stream().anyMatch(line -> line.unit().equals(unit) && line.wholeUnit());
  }

  /** Returns the names in a file to pass to the suite's skip file. */
  List<String> namesOf(String unit) {
    return lines.stream()
        .filter(line -> line.unit().equals(unit) && !line.wholeUnit() && !line.runs())
        .map(Line::name)
        .toList();
  }

  /** Counts how many of these tests are excluded, by reason. */
  SortedMap<String, Integer> reasons(String unit, List<String> names) {
    SortedMap<String, Integer> reasons = new TreeMap<>();
    for (String name : names) {
      lines.stream()
          .filter(line -> line.unit().equals(unit) && line.covers(name))
          .findFirst()
          .ifPresent(line -> reasons.merge(line.reason(), 1, Integer::sum));
    }
    return reasons;
  }
}
