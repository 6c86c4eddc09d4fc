package io.flotilla.node.commands;

import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandFacts;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Generates the reference page that describes Flotilla's support for every core command of Redis
 * 8.8 and Valkey 9.1. It combines their command metadata, our command table and the notes on
 * differences. Commands that return an error are sent to a node, so the page gives the reason in
 * the actual reply.
 */
final class CommandsPage {
  private enum Support {
    SAME,
    DIFFERS,
    ERROR
  }

  private record Note(Support support, String text) {}

  private record Line(String name, Support support, String text) {}

  private static final String UNSUPPORTED = " is not supported on Flotilla: ";

  private final Map<String, String> facts = CommandFacts.all();
  private final Map<String, Command> ours = new HashMap<>();
  private final Map<String, Note> notes = new TreeMap<>();
  private final List<String> general = new ArrayList<>();
  private final UnaryOperator<String> send;

  /**
   * Creates the generator.
   *
   * @param notes the lines of the notes file
   * @param send sends a command to a node and returns the reply
   */
  CommandsPage(CommandTable table, List<String> notes, UnaryOperator<String> send) {
    this.send = send;
    for (Command command : table.all()) {
      ours.put(command.fullName(), command);
    }
    for (String line : notes) {
      if (!line.isBlank() && !line.startsWith("#")) {
        note(line);
      }
    }
  }

  private void note(String line) {
    String[] parts = line.split(" \\| ?", 3);
    if (parts.length == 2 && parts[0].equals("*")) {
      general.add(parts[1]);
      return;
    }
    if (parts.length != 3) {
      throw new IllegalArgumentException("not of the form `names | verdict | text`: " + line);
    }
    Support support = Support.valueOf(parts[1].toUpperCase(Locale.ROOT));
    if (support == Support.SAME || (support == Support.DIFFERS && parts[2].isBlank())) {
      throw new IllegalArgumentException("note describes no difference: " + line);
    }
    for (String name : parts[0].split(", ", -1)) {
      if (!ours.containsKey(name)) {
        throw new IllegalArgumentException("a note on a command that is not in the table: " + name);
      }
      if (notes.put(name, new Note(support, parts[2].strip())) != null) {
        throw new IllegalArgumentException("two notes on " + name);
      }
    }
  }

  private Line line(String name) {
    Note note = notes.get(name);
    if (!ours.containsKey(name) || (note != null && note.support() == Support.ERROR)) {
      String reply = send.apply(request(name));
      String reason = reply.replaceFirst("^\\(error\\) ERR " + shown(name) + UNSUPPORTED, "");
      if (reason.equals(reply)) {
        throw new IllegalStateException(name + " should be unsupported, but returned " + reply);
      }
      String addition = note == null || note.text().isEmpty() ? "" : "; " + note.text();
      return new Line(
          name,
          Support.ERROR,
          "**Not supported:** " + reason.replaceAll("\\B'([^']+)'", "`$1`") + addition);
    }
    return note == null
        ? new Line(name, Support.SAME, "")
        : new Line(name, note.support(), note.text());
  }

  /** Builds a request with the command's minimum number of arguments, if known. */
  private String request(String name) {
    String commandName = name.replace('|', ' ');
    Command command = ours.get(name);
    int missing =
        command == null ? 0 : Math.abs(command.arity()) - commandName.split(" ", -1).length;
    return commandName + " 1".repeat(Math.max(0, missing));
  }

  /** Returns the lines of all commands, by group. */
  private SortedMap<String, List<Line>> groups() {
    SortedMap<String, String> groupOf = new TreeMap<>();
    ours.forEach((name, command) -> groupOf.put(name, command.group()));
    facts.forEach((name, fact) -> groupOf.put(name, fact.split(" [|] ?", -1)[1]));
    SortedMap<String, List<Line>> groups = new TreeMap<>();
    groupOf.forEach((name, group) -> {
      if (!isContainer(name)) {
        groups.computeIfAbsent(group, g -> new ArrayList<>()).add(line(name));
      }
    });
    return groups;
  }

  /** Containers other than COMMAND do nothing themselves; only their subcommands are listed. */
  private boolean isContainer(String name) {
    return !name.equals("command")
        && Stream.concat(facts.keySet().stream(), ours.keySet().stream())
            .anyMatch(other -> other.startsWith(name + "|"));
  }

  String markdown() {
    SortedMap<String, List<Line>> groups = groups();
    StringBuilder page = new StringBuilder();
    page.append(
        """
        # Commands

        This page lists every command of Redis 8.8's core, its [JSON and probabilistic types](../json-and-probabilistic-types.md), and the commands
        that Valkey 9.1 adds. It also lists the supported search commands. Those of arrays, vector sets and time series are unknown.
        `CommandsPageTest` generates it from the command table, [notes](commands-notes.txt) and a node's replies.

        | Redis 8.8 | Only in Valkey 9.1 | Status |
        |---:|---:|---|
        """);
    for (Support support : Support.values()) {
      page.append("| ").append(count(groups, support, false));
      page.append(" | ").append(count(groups, support, true)).append(" | ");
      page.append(
          switch (support) {
            case SAME -> "**As Redis** or **as Valkey**: replies, errors and effects are the same";
            case DIFFERS -> "Supported, with the differences in its row";
            case ERROR -> "**Not supported**: returns `-ERR NAME" + UNSUPPORTED + "REASON`";
          });
      page.append(" |\n");
    }
    page.append("\n## Differences that apply to all commands\n\n");
    general.forEach(each -> page.append("- ").append(each).append('\n'));
    Map<String, String> linkByText = new HashMap<>();
    groups.forEach((group, lines) ->
        page.append(
            "\n## " + group + "\n" + unchanged(lines) + differences(group, lines, linkByText)));
    return page.toString();
  }

  private static String unchanged(List<Line> lines) {
    StringBuilder text = new StringBuilder();
    lines.stream()
        .filter(line -> line.support() == Support.SAME)
        .collect(
            Collectors.groupingBy(
                line -> CommandFacts.isValkeyOnly(line.name()) ? "Valkey" : "Redis",
                TreeMap::new,
                Collectors.toList()))
        .forEach((server, same) -> text.append("\n**As " + server + ":** " + names(same) + ".\n"));
    return text.toString();
  }

  /**
   * Returns a table with one row for each note, the unsupported commands last.
   *
   * @param linkByText links to the notes of earlier groups; receives those of this group
   */
  private static String differences(
      String group, List<Line> lines, Map<String, String> linkByText) {
    StringBuilder rows = new StringBuilder();
    lines.stream()
        .filter(line -> line.support() != Support.SAME)
        .sorted(Comparator.comparing(Line::support))
        .collect(Collectors.groupingBy(Line::text, LinkedHashMap::new, Collectors.toList()))
        .forEach((text, same) -> {
          Line first = same.getFirst();
          String link =
              linkByText.putIfAbsent(text, "as [" + shown(first.name()) + "](#" + group + ")");
          String cell = link == null || first.support() == Support.ERROR ? text : link;
          rows.append("| " + names(same) + " | " + cell.replace("|", "\\|") + " |\n");
        });
    return rows.isEmpty() ? "" : "\n| Command | Difference |\n|---|---|\n" + rows;
  }

  private static String names(List<Line> lines) {
    return lines.stream().map(line -> shown(line.name())).collect(Collectors.joining(", "));
  }

  static String shown(String name) {
    return name.toUpperCase(Locale.ROOT).replace('|', ' ');
  }

  private static long count(
      SortedMap<String, List<Line>> groups, Support support, boolean valkeyOnly) {
    return groups.values().stream()
        .flatMap(List::stream)
        .filter(line -> line.support() == support)
        .filter(line -> CommandFacts.isValkeyOnly(line.name()) == valkeyOnly)
        .count();
  }
}
