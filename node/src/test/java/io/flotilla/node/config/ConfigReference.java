package io.flotilla.node.config;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Generates the settings reference from {@link ConfigKeys}. A test checks that
 * docs/reference/config.md matches it.
 */
public final class ConfigReference {
  private ConfigReference() {}

  /** Returns the page as Markdown. */
  public static String markdown() {
    StringBuilder page = new StringBuilder();
    page.append(
        """
        # Node configuration

        The configuration file is YAML: `listen.client` means `client:` nested under `listen:`. A bare number has the unit in the key's name;
        [other units](cli.md#values) are converted. The node does not start if a key is unknown, a value is out of range or two values conflict.
        `flotilla node --config FILE --check` validates a file without starting the node.

        Environment variables override the file: `FLOTILLA_SET_LISTEN_CLIENT` sets `listen.client`. Replace dots and hyphens with
        `_`, and separate list elements with commas. An unknown `FLOTILLA_SET_` variable also prevents startup.

        Cluster-wide settings are not in this file: see [CONFIG parameters](parameters.md). A test generates this page from `ConfigKeys`.
        """);
    Map<String, List<ConfigKey<?>>> sections = new LinkedHashMap<>();
    for (ConfigKey<?> key : ConfigKeys.all()) {
      String section = key.name().substring(0, key.name().indexOf('.'));
      sections.computeIfAbsent(section, any -> new ArrayList<>()).add(key);
    }
    sections.forEach((section, keys) -> {
      page.append("\n## ").append(section).append("\n\n");
      page.append(section.equals("advertise") ? advertised(keys) : table(keys));
    });
    return page.toString();
  }

  /** These keys differ only in their port. */
  private static String advertised(List<ConfigKey<?>> keys) {
    return keys.stream().map(key -> "`" + key + "`").collect(Collectors.joining(", "))
        + """
        .

        Each is the host:port at which others reach the `listen` port of the same name. If it is empty, the default, that port's listen address is used.
        """
        + keys.getFirst().rationale()
        + "\n";
  }

  private static String table(List<ConfigKey<?>> keys) {
    StringBuilder table =
        new StringBuilder("| Key | Values | Default | Description |\n|---|---|---|---|\n");
    for (ConfigKey<?> key : keys) {
      String type = key.type().replace(" or empty", "").replaceAll(" or (?=.* or )", ", ");
      table.append(
          "| `%s` | %s | %s | %s |\n".formatted(key, type, defaultOf(key), description(key)));
    }
    return table.toString();
  }

  private static String defaultOf(ConfigKey<?> key) {
    String value = key.defaultValue();
    if (value == null) {
      return "required";
    }
    return value.isEmpty() ? "empty" : "`" + value + "`";
  }

  private static String description(ConfigKey<?> key) {
    return (key.description() + " " + key.rationale())
        .replaceAll("docs/([\\w-]+)\\.md", "[$1](../$1.md)");
  }
}
