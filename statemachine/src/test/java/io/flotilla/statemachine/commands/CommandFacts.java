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
 * Command metadata from COMMAND and COMMAND DOCS of Redis 8.8 and Valkey 9.1, one line per command,
 * and a formatter for Flotilla's commands. Used to test the command tables of the state machine and
 * the node.
 */
public final class CommandFacts {
  private static final Map<String, String> REDIS = read("/commands/redis-8.8.txt");
  private static final Map<String, String> VALKEY = read("/commands/valkey-9.1.txt");

  /**
   * Flags and categories in which Flotilla differs on purpose.
   *
   * <ul>
   *   <li>Redis rejects WATCH inside MULTI by name, not by a flag.
   *   <li>Redis 8 moved WAIT and WAITAOF to {@code @blocking}, which would take them from stored
   *       users that have {@code -@blocking}.
   *   <li>Subscriptions count against the limits of clients, not against {@code maxmemory}.
   *   <li>Redis 8 allows field TTLs over the memory limit. The flag decides whether a logged script
   *       continues, so removing it would change the replay of existing logs.
   * </ul>
   */
  private static final Map<String, List<String>> DELIBERATE =
      Map.of(
          "watch", List.of("no_multi"),
          "wait", List.of("blocking"),
          "waitaof", List.of("blocking"),
          "subscribe", List.of("denyoom"),
          "psubscribe", List.of("denyoom"),
          "ssubscribe", List.of("denyoom"),
          "hexpire", List.of("denyoom"),
          "hexpireat", List.of("denyoom"),
          "hpexpire", List.of("denyoom"),
          "hpexpireat", List.of("denyoom"));

  private static final List<AclCategory> MODULE_CATEGORIES =
      List.of(
          AclCategory.JSON,
          AclCategory.SEARCH,
          AclCategory.BLOOM,
          AclCategory.CUCKOO,
          AclCategory.CMS,
          AclCategory.TOPK,
          AclCategory.TDIGEST);

  private CommandFacts() {}

  /** Returns the reference lines of both servers, keyed by full command name. */
  public static Map<String, String> all() {
    Map<String, String> facts = new TreeMap<>(VALKEY);
    facts.putAll(REDIS);
    return facts;
  }

  /** Whether Valkey has this command and Redis does not. */
  public static boolean isValkeyOnly(String fullName) {
    return VALKEY.containsKey(fullName);
  }

  private static Map<String, String> read(String resource) {
    try (InputStream in = CommandFacts.class.getResourceAsStream(resource)) {
      if (in == null) {
        throw new IllegalStateException("test resource " + resource + " not found");
      }
      return new String(in.readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .filter(line -> !line.startsWith("#"))
          .collect(Collectors.toMap(line -> line.substring(0, line.indexOf(' ')), line -> line));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Lists the commands whose metadata differs from the reference, or that it does not have. */
  public static List<String> differences(CommandTable table) {
    Map<String, String> facts = all();
    List<String> differences = new ArrayList<>();
    for (Command command : table.all()) {
      String expected = facts.get(command.fullName());
      String ours = line(command);
      List<String> ignored = DELIBERATE.getOrDefault(command.fullName(), List.of());
      if (command.categories().stream().anyMatch(MODULE_CATEGORIES::contains)
          || command.fullName().equals("json.debug")) {
        continue; // The reference servers had no modules.
      }
      if (expected == null) {
        differences.add("neither Redis nor Valkey has the command " + command.fullName());
      } else if (!fields(expected, ignored).equals(fields(ours, ignored))) {
        differences.add("%nreference: %s%nours:      %s".formatted(expected, ours));
      }
    }
    return differences;
  }

  /** Splits a line into its fields, and each field into its words other than the ignored ones. */
  private static List<List<String>> fields(String line, List<String> ignored) {
    return Arrays.stream(line.split(" [|] ?", -1))
        .map(field ->
            Arrays.stream(field.split(",", -1))
                .filter(word -> !word.isEmpty() && !ignored.contains(word))
                .toList())
        .toList();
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
