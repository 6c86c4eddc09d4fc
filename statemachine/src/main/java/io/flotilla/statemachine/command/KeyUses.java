package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.KeySpec.KeyFlag;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Determines how a command accesses each of its keys, for COMMAND GETKEYSANDFLAGS and ACL checks.
 */
public final class KeyUses {
  private static final Set<KeyFlag> READS = KeySpec.inOrder(KeyFlag.RO, KeyFlag.ACCESS);
  private static final Set<KeyFlag> OVERWRITES = KeySpec.inOrder(KeyFlag.OW, KeyFlag.UPDATE);

  private static final Set<KeyFlag> READS_AND_CHANGES =
      KeySpec.inOrder(KeyFlag.RW, KeyFlag.ACCESS, KeyFlag.UPDATE);

  private static final Set<KeyFlag> COMPARES_AND_CHANGES =
      KeySpec.inOrder(KeyFlag.RW, KeyFlag.UPDATE);
  private static final Set<KeyFlag> COMPARES_AND_DELETES =
      KeySpec.inOrder(KeyFlag.RW, KeyFlag.DELETE);
  private static final Set<KeyFlag> DELETES = KeySpec.inOrder(KeyFlag.RM, KeyFlag.DELETE);

  /** A key's argument index and access flags. */
  public record Use(int argIndex, Set<KeyFlag> flags) {}

  private KeyUses() {}

  /**
   * Returns null when {@link Command#keyIndexes} does. A key that only the command's key finder
   * locates gets the flags of the last spec.
   */
  public static @Nullable List<Use> of(Command command, byte[][] argv) {
    int[] keyIndexes = command.keyIndexes(argv);
    if (keyIndexes == null) {
      return null;
    }
    List<KeySpec> specs = command.keySpecs();
    int[][] found = new int[Math.max(0, specs.size() - 1)][];
    Arrays.setAll(found, i -> command.keyIndexes(argv, specs.get(i)));
    List<Use> uses = new ArrayList<>(keyIndexes.length);
    for (int argIndex : keyIndexes) {
      int spec = 0;
      while (spec < found.length && Arrays.binarySearch(found[spec], argIndex) < 0) {
        spec++;
      }
      uses.add(new Use(argIndex, flags(command, argv, specs.get(spec))));
    }
    return uses;
  }

  /** The reply to COMMAND GETKEYS or GETKEYSANDFLAGS; an unknown command is null. */
  public static Reply reply(@Nullable Command command, byte[][] argv, boolean withFlags) {
    if (command == null) {
      return Reply.error("ERR Invalid command specified");
    }
    if (command.keySpecs().isEmpty()) {
      return Reply.error("ERR The command has no key arguments");
    }
    if (!command.acceptsCount(argv.length)) {
      return Reply.error("ERR Invalid number of arguments specified for command");
    }
    List<Use> uses = of(command, argv);
    if (uses == null) {
      return Reply.error("ERR Invalid arguments specified for command");
    }
    List<Reply> keys = new ArrayList<>();
    Map<Set<KeyFlag>, Reply> flagLists = new TreeMap<>(Comparator.comparingInt(KeyUses::bits));
    for (Use use : uses) {
      Reply key = Reply.bulk(argv[use.argIndex()]);
      keys.add(
          withFlags
              ? Reply.array(key, flagLists.computeIfAbsent(use.flags(), KeyUses::flagNames))
              : key);
    }
    return keys.isEmpty() && !command.has(CommandFlag.NO_MANDATORY_KEYS)
        ? Reply.error("ERR The command has no key arguments")
        : Reply.array(keys);
  }

  private static int bits(Set<KeyFlag> flags) {
    int bits = 0;
    for (KeyFlag flag : KeyFlag.values()) {
      bits = bits << 1 | (flags.contains(flag) ? 1 : 0);
    }
    return bits;
  }

  /** The flags as COMMAND lists them. */
  public static Reply flagNames(Set<KeyFlag> flags) {
    List<String> names = new ArrayList<>();
    for (KeyFlag flag : KeyFlag.values()) {
      if (flags.contains(flag)) {
        boolean upperCase = flag.name().length() == 2; // Redis writes RW RO OW RM in capitals
        names.add(upperCase ? flag.name() : flag.name().toLowerCase(Locale.ROOT));
      }
    }
    return new Reply.Set(names.stream().map(Reply.Simple::new).toList());
  }

  /** For some commands the flags depend on the options. */
  private static Set<KeyFlag> flags(Command command, byte[][] argv, KeySpec spec) {
    return switch (command.fullName()) {
      case "set" ->
          hasKeyword(argv, 3, "GET")
              ? READS_AND_CHANGES
              : comparesValue(argv, 3) ? COMPARES_AND_CHANGES : OVERWRITES;
      case "delex" -> comparesValue(argv, 2) ? COMPARES_AND_DELETES : DELETES;
      case "bitfield" ->
          hasKeyword(argv, 2, "SET") || hasKeyword(argv, 2, "INCRBY") ? READS_AND_CHANGES : READS;
      default -> spec.flags();
    };
  }

  /** As in Redis, a comparison returns no data, so it needs no read permission. */
  private static boolean comparesValue(byte[][] argv, int from) {
    return hasKeyword(argv, from, "IFEQ")
        || hasKeyword(argv, from, "IFNE")
        || hasKeyword(argv, from, "IFDEQ")
        || hasKeyword(argv, from, "IFDNE");
  }

  private static boolean hasKeyword(byte[][] argv, int from, String upperCaseKeyword) {
    for (int i = from; i < argv.length; i++) {
      if (Ascii.equalsIgnoreCase(argv[i], upperCaseKeyword)) {
        return true;
      }
    }
    return false;
  }
}
