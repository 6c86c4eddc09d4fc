package io.flotilla.statemachine.commands;

import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.KeySpec;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Command metadata from Redis 7.2's COMMAND and COMMAND DOCS, one line per command, and a formatter
 * for Flotilla's commands. Used to test the command tables of the state machine and the node.
 */
public final class CommandFacts {
  /** Hash field expiration was added in Redis 7.4, so the reference data does not cover it. */
  private static final String NEWER = "7.4.0";

  /**
   * Flotilla-specific flags for rules that Redis hard-codes: Redis rejects WATCH inside MULTI by
   * name.
   */
  private static final Map<String, CommandFlag> FLOTILLA_FLAGS =
      Map.of("watch", CommandFlag.NO_MULTI);

  private CommandFacts() {}

  /** Returns the reference lines, keyed by full command name. */
  public static Map<String, String> redis72() {
    Map<String, String> facts = new TreeMap<>();
    try (InputStream in = CommandFacts.class.getResourceAsStream("/commands/redis-7.2.txt")) {
      if (in == null) {
        throw new IllegalStateException("test resource /commands/redis-7.2.txt not found");
      }
      new String(in.readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .filter(line -> !line.startsWith("#"))
          .forEach(line -> facts.put(line.substring(0, line.indexOf(' ')), line));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    if (facts.size() < 300) {
      throw new IllegalStateException("only " + facts.size() + " reference lines were read");
    }
    return facts;
  }

  /** Lists the commands whose metadata differs from Redis's, or that Redis does not have. */
  public static List<String> differences(CommandTable table) {
    Map<String, String> facts = redis72();
    List<String> differences = new ArrayList<>();
    for (Command command : table.all()) {
      String expected = facts.get(command.fullName());
      String ours = line(command);
      if (expected == null) {
        if (command.since().compareTo(NEWER) < 0) {
          differences.add("Redis 7.2 has no command " + command.fullName());
        }
      } else if (!expected.equals(ours)) {
        differences.add("%nRedis: %s%nours:  %s".formatted(expected, ours));
      }
    }
    return differences;
  }

  private static String line(Command command) {
    String line =
        String.join(
            " | ",
            command.fullName(),
            command.group(),
            command.since(),
            String.valueOf(command.arity()),
            command.flags().stream()
                .filter(flag -> flag != FLOTILLA_FLAGS.get(command.fullName()))
                .map(CommandFlag::redisName)
                .sorted()
                .collect(Collectors.joining(",")),
            Arrays.stream(command.legacyKeyRange())
                .mapToObj(String::valueOf)
                .collect(Collectors.joining(",")),
            command.categories().stream()
                .map(AclCategory::redisName)
                .sorted()
                .collect(Collectors.joining(",")),
            String.join(",", command.tips()),
            command.keySpecs().stream().map(CommandFacts::spec).collect(Collectors.joining("; ")));
    return line.stripTrailing();
  }

  private static String spec(KeySpec spec) {
    String begin =
        switch (spec.begin()) {
          case KeySpec.Begin.Index index -> "index:" + index.argIndex();
          case KeySpec.Begin.Keyword keyword -> "keyword:" + keyword.token() + ":" + keyword.from();
          case KeySpec.Begin.Unknown unknown -> "unknown";
        };
    String find =
        switch (spec.find()) {
          case KeySpec.Find.Range range ->
              "range:" + range.last() + ":" + range.step() + ":" + range.limit();
          case KeySpec.Find.Number number ->
              "keynum:" + number.count() + ":" + number.first() + ":" + number.step();
          case KeySpec.Find.Unknown unknown -> "unknown";
        };
    return begin
        + " "
        + find
        + " "
        + spec.flags().stream()
            .map(CommandFacts::redisName)
            .sorted()
            .collect(Collectors.joining(","));
  }

  /** Redis prints RW, RO, OW and RM in uppercase. */
  private static String redisName(KeySpec.KeyFlag flag) {
    return flag.name().length() == 2 ? flag.name() : flag.name().toLowerCase(Locale.ROOT);
  }
}
