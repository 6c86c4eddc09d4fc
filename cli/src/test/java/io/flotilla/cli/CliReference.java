package io.flotilla.cli;

import io.flotilla.cli.client.ExitCode;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Generates the CLI reference page from the commands' help texts. A test checks that
 * docs/reference/cli.md matches it.
 */
final class CliReference {
  private static final String CONNECTION = "connection";
  private static final String OUTPUT = "output";
  private static final String HELP = "mixinStandardHelpOptions";

  private static final String VALUES =
      """

      ## Values

      Options, `flotilla config set` and node settings accept these forms. CONFIG SET accepts only Redis's.

      | Kind | Examples | Notes |
      |---|---|---|
      | Duration | `500ms`, `1.5s`, `1h 30m`, `2 days` | In an option, a bare number means seconds. |
      | Size | `512 MB`, `1.5GiB`, `2Gi` | As in Redis, `1k` is 1000 bytes and `1kb` is 1024. |
      | Number | `10000`, `10,000`, `90%` | |
      | Boolean | `true`, `yes`, `on`, `1` | |
      | Log level | `info`, `WARN` | `info` means `notice`; `warn` and `error` mean `warning`. |
      | Node, shard | `n1`, `10.0.0.1:36379`, `0`, `3fa85f64` | The first eight characters of an ID suffice. |
      | Source | `host:6379`, `valkey://host/3?timeout=5` | `/3` means `--database 3`; `/0` and client tuning options are ignored. |
      """;

  /** Commands whose help repeats a part of the table of exit codes. */
  private static final Set<String> REPEAT_EXIT_CODES =
      Set.of("status", "verify", "import", "restore", "follow", "leave");

  /** Commands whose long help summarizes a guide. The page links to the guide instead. */
  private static final Map<String, String> GUIDES =
      Map.ofEntries(
          Map.entry("restart", "operations.md#restart-nodes"),
          Map.entry("check", "production.md#checklist"),
          Map.entry("slots move", "slots.md#move-slots"),
          Map.entry("transfer-leader", "operations.md#move-leaders"),
          Map.entry("backup", "backup.md#take-a-backup"),
          Map.entry("restore", "backup.md"),
          Map.entry("import", "migrating-from-redis.md#import-a-dump"),
          Map.entry("leave", "migrating-from-redis.md#go-back-to-redis"),
          Map.entry("follow", "migrating-from-redis.md#migrate-a-running-server"),
          Map.entry("node add", "scaling.md#add-a-node"),
          Map.entry("node replace", "operations.md#replace-a-node"),
          Map.entry("debug-bundle", "troubleshooting.md#report-a-bug"),
          Map.entry("unsafe-recover", "backup.md#recover-from-quorum-loss"),
          Map.entry("detach-copy", "backup.md#copy-a-cluster-for-staging"));

  private final StringBuilder page = new StringBuilder();
  private final CommandSpec root;
  private final List<CommandSpec> commands;

  /** The first command with each option, by the option's list item. */
  private final Map<String, CommandSpec> describedAt = new HashMap<>();

  private CliReference(CommandLine root) {
    this.root = root.getCommandSpec();
    this.commands =
        Flotilla.everyCommand(root).stream().skip(1).map(CommandLine::getCommandSpec).toList();
  }

  /** Returns the page as Markdown. */
  static String markdown(CommandLine root) {
    CliReference reference = new CliReference(root);
    reference.introduction();
    reference.sharedOptions();
    reference.page.append(VALUES);
    reference.exitCodes();
    reference.page.append(
        "\n## Commands\n\nEach list starts with the arguments, in their order. Those in brackets are optional.\n");
    reference.commands.forEach(reference::command);
    return reference.page + JsonReference.markdown();
  }

  /** Returns the commands that accept {@code --output json}. */
  static List<String> commandsWithJson(CommandLine root) {
    return new CliReference(root)
        .commands.stream().filter(each -> has(each, OUTPUT)).map(CliReference::name).toList();
  }

  private void introduction() {
    page.append(
        """
        # CLI reference

        Generated from the code in `io.flotilla.cli`. This page has the [shared options](#shared-options), the forms of [values](#values), the
        [exit codes](#exit-codes), the [JSON output](#json) and these commands:

        """);
    page.append(links(commands, each -> root.equals(each.parent()))).append(".\n");
  }

  private void sharedOptions() {
    List<CommandSpec> runnable =
        commands.stream()
            .filter(each -> each.subcommands().isEmpty() || has(each, OUTPUT))
            .toList();
    page.append(
        """

        ## Shared options

        Connection and output options may come before or after the command's name. `-h` or `--help` shows a command's help, and `-V` or
        `--version` the version.
        """);
    sharedGroup("Connection options", CONNECTION, runnable);
    sharedGroup("Output options", OUTPUT, runnable);
  }

  private void sharedGroup(String title, String mixin, List<CommandSpec> runnable) {
    page.append("\n### ").append(title).append("\n\nEvery command accepts these, except ");
    page.append(links(runnable, each -> !has(each, mixin))).append(".\n\n");
    CommandSpec example = runnable.stream().filter(c -> has(c, mixin)).findFirst().orElseThrow();
    sorted(optionsOf(example, mixin).stream())
        .forEach(option -> page.append(item(example, option)));
  }

  private void exitCodes() {
    page.append("\n## Exit codes\n\n| Code | Meaning | Action |\n|---|---|---|\n");
    for (ExitCode code : ExitCode.values()) {
      String action = action(code);
      page.append("| " + code.number() + " | " + prose(code.meaning()) + " |");
      page.append(action.isEmpty() ? "" : " " + action).append(" |\n");
    }
    page.append(
        "\nThe node process has [its own exit codes](../troubleshooting.md#a-node-exits).\n");
  }

  private static String action(ExitCode code) {
    return switch (code) {
      case OK, REFUSED, USAGE, UNREACHABLE, LOCAL_FAILURE, ITEMS_SKIPPED, BAD_FILE -> "";
      case UNKNOWN_OUTCOME -> "Run `status` and `shards`.";
      case DIVERGED ->
          "After `verify`, stop writing and keep every data directory; see"
              + " [Replicas diverge](../troubleshooting.md#replicas-diverge).";
      case INCOMPLETE -> "Run `status`.";
      case DEGRADED ->
          "Fix the problems that it lists: start or replace a node, open its ports, or add memory"
              + " or disk space.";
      case DOWN -> "As for 7, immediately.";
      case PARTIALLY_APPLIED -> "Fix the cause, then resume or repeat the command.";
    };
  }

  private void command(CommandSpec command) {
    page.append(root.equals(command.parent()) ? "\n### " : "\n#### ");
    page.append(command.qualifiedName()).append('\n');
    List<String> description = new ArrayList<>(List.of(command.usageMessage().header()));
    description.addAll(List.of(command.usageMessage().description()));
    description.removeIf(
        line -> line.startsWith("Exits with") && REPEAT_EXIT_CODES.contains(name(command)));
    String guide = GUIDES.get(name(command));
    if (guide != null) {
      description.subList(1, description.size()).removeIf(line -> !line.startsWith("Exits with"));
      description.set(0, description.getFirst() + " See the [guide](../" + guide + ").");
    }
    description.forEach(line -> page.append('\n').append(prose(line)).append('\n'));
    String arguments = positionals(command) + options(command);
    page.append(arguments.isEmpty() ? "" : "\n").append(arguments);
  }

  private static String positionals(CommandSpec command) {
    return command.positionalParameters().stream()
        .map(each -> item(command, each))
        .collect(Collectors.joining());
  }

  /** An option that an earlier command has too gets a link instead of its description. */
  private String options(CommandSpec command) {
    List<OptionSpec> shared =
        Stream.of(CONNECTION, OUTPUT, HELP).flatMap(m -> optionsOf(command, m).stream()).toList();
    StringBuilder list = new StringBuilder();
    Map<CommandSpec, List<String>> repeated = new LinkedHashMap<>();
    for (OptionSpec option :
        sorted(command.options().stream().filter(o -> !shared.contains(o) && !o.usageHelp()))) {
      String item = item(command, option);
      CommandSpec first = describedAt.putIfAbsent(item, command);
      if (first == null) {
        list.append(item);
      } else {
        repeated.computeIfAbsent(first, any -> new ArrayList<>()).add(code(option.longestName()));
      }
    }
    repeated.forEach((first, names) ->
        list.append("- " + String.join(", ", names) + ": As for " + link(first) + ".\n"));
    return list.toString();
  }

  private static List<OptionSpec> sorted(Stream<OptionSpec> options) {
    return options.sorted(Comparator.comparing(OptionSpec::longestName)).toList();
  }

  private static String item(CommandSpec command, ArgSpec argument) {
    String label =
        new Help(command, Help.defaultColorScheme(Help.Ansi.OFF))
            .createDefaultParamLabelRenderer()
            .renderParameterLabel(argument, Help.Ansi.OFF, List.of())
            .toString();
    String description = prose(String.join(" ", argument.description()));
    if (!(argument instanceof OptionSpec option)) {
      return "- " + code(label) + ": " + description + "\n";
    }
    String shortName = option.names().length > 1 ? code(option.shortestName()) + ", " : "";
    String required = option.required() ? " (required)" : "";
    return "- "
        + shortName
        + code(option.longestName() + label)
        + required
        + ": "
        + description
        + "\n";
  }

  /**
   * Converts a help text to Markdown: options and variables become code, and pages become links.
   */
  private static String prose(String help) {
    // The odd parts are already code.
    String[] parts = help.replace("%n", " ").strip().split("`", -1);
    for (int i = 0; i < parts.length; i += 2) {
      parts[i] =
          parts[i]
              .replaceAll(
                  "(?:--[a-z][-a-z]*(?: URL| last| skip)?|FLOTILLA_\\w+|source <\\(.*\\))", "`$0`")
              .replace("` `", " ")
              .replace("docs/reference/config.md", "[Node configuration](config.md)");
    }
    return String.join("`", parts).replaceAll(" +", " ");
  }

  private static List<OptionSpec> optionsOf(CommandSpec command, String mixin) {
    CommandSpec options = command.mixins().get(mixin);
    return options == null ? List.of() : options.options();
  }

  private static boolean has(CommandSpec command, String mixin) {
    return command.mixins().containsKey(mixin);
  }

  private static String links(List<CommandSpec> commands, Predicate<CommandSpec> filter) {
    return commands.stream()
        .filter(filter)
        .map(CliReference::link)
        .collect(Collectors.joining(", "));
  }

  private static String link(CommandSpec command) {
    return "[" + code(name(command)) + "](#" + command.qualifiedName("-") + ")";
  }

  private static String name(CommandSpec command) {
    return command.qualifiedName().substring("flotilla ".length());
  }

  private static String code(String text) {
    return "`" + text + "`";
  }
}
