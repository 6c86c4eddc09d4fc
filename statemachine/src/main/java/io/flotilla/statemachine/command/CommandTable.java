package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.Ascii;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Lookup table of all commands by name. Lookups are case-insensitive and work on the client's bytes
 * without creating a string.
 *
 * <p>The constructor validates the whole table: a duplicate registration, a subcommand without its
 * container, or a command spec without a summary fails startup.
 */
public final class CommandTable {
  private final Map<String, Command> byName = new TreeMap<>();
  private final Entry[] buckets;

  /** The number of name characters that {@link #prefix} packs. */
  private static final int PREFIX_LENGTH = Long.BYTES;

  private record Entry(String upperCaseName, long prefix, Command command, @Nullable Entry next) {
    boolean matches(byte[] name, long namePrefix) {
      return prefix == namePrefix
          && upperCaseName.length() == name.length
          && (name.length <= PREFIX_LENGTH || Ascii.equalsIgnoreCase(name, upperCaseName));
    }
  }

  /** Creates a table from these command groups. */
  public CommandTable(List<CommandGroup> groups) {
    Map<String, CommandSpec> specs = new TreeMap<>();
    for (CommandGroup group : groups) {
      for (CommandSpec spec : group.specs()) {
        if (!spec.missing().isEmpty()) {
          throw new IllegalStateException(
              "command " + spec.fullName() + " has no " + spec.missing());
        }
        if (specs.put(spec.fullName(), spec) != null) {
          throw new IllegalStateException("command " + spec.fullName() + " is registered twice");
        }
      }
    }
    Map<String, Map<String, Command>> children = new TreeMap<>();
    specs.forEach((name, spec) -> {
      int bar = name.indexOf('|');
      if (bar >= 0) {
        if (!specs.containsKey(name.substring(0, bar))) {
          throw new IllegalStateException("subcommand " + name + " has no container");
        }
        children
            .computeIfAbsent(name.substring(0, bar), container -> new TreeMap<>())
            .put(name.substring(bar + 1), new Command(spec, Map.of()));
      }
    });
    specs.forEach((name, spec) -> {
      if (name.indexOf('|') < 0) {
        byName.put(name, new Command(spec, children.getOrDefault(name, Map.of())));
      }
    });
    buckets = new Entry[Integer.highestOneBit(Math.max(16, byName.size())) * 4];
    byName.forEach((name, command) -> {
      String upper = name.toUpperCase(Locale.ROOT);
      long prefix = prefix(Ascii.bytes(upper));
      int bucket = bucket(prefix);
      buckets[bucket] = new Entry(upper, prefix, command, buckets[bucket]);
    });
  }

  /** Returns the command or container with this name, ignoring case, or null. */
  public @Nullable Command find(byte[] name) {
    long prefix = prefix(name);
    for (Entry entry = buckets[bucket(prefix)]; entry != null; entry = entry.next) {
      if (entry.matches(name, prefix)) {
        return entry.command;
      }
    }
    return null;
  }

  /**
   * Returns the command that these arguments call, or null if the first argument is unknown. For a
   * container, returns the subcommand named by the second argument, or the container itself if that
   * is missing or unknown.
   */
  public @Nullable Command find(byte[][] argv) {
    Command command = find(argv[0]);
    if (command == null || argv.length < 2 || !command.hasSubcommands()) {
      return command;
    }
    Command subcommand = command.subcommands().get(Ascii.text(argv[1]).toLowerCase(Locale.ROOT));
    return subcommand == null ? command : subcommand;
  }

  /**
   * As {@link #find(byte[][])}, among the commands of this feature level. A subcommand from {@link
   * FeatureLevel#REDIS_8} on yields its container below its level, as in releases that lack it.
   */
  public @Nullable Command find(byte[][] argv, int featureLevel) {
    Command command = find(argv);
    if (command == null || command.isAvailableAt(featureLevel)) {
      return command;
    }
    Command container = command.isAvailableAt(FeatureLevel.REDIS_8 - 1) ? null : find(argv[0]);
    return container != null && container.isAvailableAt(featureLevel) ? container : null;
  }

  /** All top-level commands, sorted by name. Subcommands are reached through their containers. */
  public Collection<Command> commands() {
    return byName.values();
  }

  /** All commands and subcommands, containers included. */
  public List<Command> all() {
    List<Command> all = new ArrayList<>();
    for (Command command : byName.values()) {
      all.add(command);
      all.addAll(command.subcommands().values());
    }
    return all;
  }

  /** Packs the uppercased prefix of a name into a long. Most names fit completely. */
  private static long prefix(byte[] name) {
    long prefix = 0;
    for (int i = 0; i < name.length && i < PREFIX_LENGTH; i++) {
      prefix = (prefix << Byte.SIZE) | Ascii.upper(name[i]);
    }
    return prefix;
  }

  private int bucket(long prefix) {
    return (int) ((prefix * 0x9e3779b97f4a7c15L) >>> 40) & (buckets.length - 1);
  }
}
