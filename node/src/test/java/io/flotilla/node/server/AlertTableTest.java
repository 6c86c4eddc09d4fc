package io.flotilla.node.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/** Keeps the manual's table of alerts equal to the rules. */
final class AlertTableTest {
  private static final Path RULES = Path.of("../deploy/monitoring/alerts.yml");
  private static final Path PAGE = Path.of("../docs/production.md");
  private static final String HEADER = "| Alert | Meaning | Remedy |\n|---|---|---|\n";

  /** Run with -Dreference.write=true to regenerate the table, which ends the page. */
  @Test
  void tableIsUpToDate() throws IOException {
    Object file = new Load(LoadSettings.builder().build()).loadFromString(Files.readString(RULES));
    String table =
        ((List<?>) field(file, "groups"))
            .stream()
                .flatMap(group -> ((List<?>) field(group, "rules")).stream())
                .map(AlertTableTest::row)
                .collect(Collectors.joining("", HEADER, ""));
    if (Boolean.getBoolean("reference.write")) {
      String page = Files.readString(PAGE);
      Files.writeString(PAGE, page.substring(0, page.indexOf(HEADER)) + table);
    }
    assertThat(Files.readString(PAGE)).endsWith(table).doesNotContain("{{");
  }

  private static String row(Object rule) {
    Object name = field(rule, "alert");
    Object annotations = field(rule, "annotations");
    String summary =
        field(annotations, "summary")
            .toString()
            .replaceAll("^\\{\\{ \\$labels.instance }}", "A node")
            .replace("{{ $labels.instance }}", "a node")
            .replace("{{ $labels.peer }}", "another")
            .replace(": {{ $labels.cause }}", "")
            .replace("The Redis replica {{ $labels.replica }}", "A Redis replica")
            .replace("Shard {{ $labels.shard }}", "A shard")
            .replace("shard {{ $labels.shard }}", "a shard")
            .replace("{{ $value }} s", "many seconds")
            .replace("{{ $value }}", "many");
    int end = summary.indexOf(". ");
    assertThat(end).as("the remedy in the summary of %s", name).isPositive();
    return "| %s | %s | [%s](%s) |\n"
        .formatted(
            field(field(rule, "labels"), "severity").equals("critical") ? "**" + name + "**" : name,
            summary.substring(0, end),
            summary.substring(end + 2, summary.length() - 1),
            field(annotations, "manual").toString().replaceFirst("^docs/", ""));
  }

  private static Object field(Object map, String key) {
    return requireNonNull(((Map<?, ?>) map).get(key), () -> "no " + key + " in " + map);
  }
}
