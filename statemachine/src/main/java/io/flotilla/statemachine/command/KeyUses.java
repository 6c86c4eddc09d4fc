package io.flotilla.statemachine.command;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.KeySpec.KeyFlag;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** What a call does with each of its keys: for COMMAND GETKEYSANDFLAGS, and for access rules. */
public final class KeyUses {
  private static final Set<KeyFlag> READS = KeySpec.inOrder(KeyFlag.RO, KeyFlag.ACCESS);
  private static final Set<KeyFlag> OVERWRITES = KeySpec.inOrder(KeyFlag.OW, KeyFlag.UPDATE);

  private static final Set<KeyFlag> READS_AND_CHANGES =
      KeySpec.inOrder(KeyFlag.RW, KeyFlag.ACCESS, KeyFlag.UPDATE);

  /** The key at this place among the arguments, and what is done with it. */
  public record Use(int place, Set<KeyFlag> flags) {}

  private KeyUses() {}

  /**
   * Null as for {@link Command#keyPlaces}. A key that only the command's own finder knows is of its
   * last spec.
   */
  public static @Nullable List<Use> of(Command command, byte[][] argv) {
    int[] places = command.keyPlaces(argv);
    if (places == null) {
      return null;
    }
    List<KeySpec> specs = command.keySpecs();
    int[][] found = new int[Math.max(0, specs.size() - 1)][];
    Arrays.setAll(found, i -> command.keyPlaces(argv, specs.get(i)));
    List<Use> uses = new ArrayList<>(places.length);
    for (int place : places) {
      int spec = 0;
      while (spec < found.length && Arrays.binarySearch(found[spec], place) < 0) {
        spec++;
      }
      uses.add(new Use(place, flags(command, argv, specs.get(spec))));
    }
    return uses;
  }

  /** Of two commands the options decide. */
  private static Set<KeyFlag> flags(Command command, byte[][] argv, KeySpec spec) {
    return switch (command.fullName()) {
      case "set" -> hasWord(argv, 3, "GET") ? READS_AND_CHANGES : OVERWRITES;
      case "bitfield" ->
          hasWord(argv, 2, "SET") || hasWord(argv, 2, "INCRBY") ? READS_AND_CHANGES : READS;
      default -> spec.flags();
    };
  }

  private static boolean hasWord(byte[][] argv, int from, String upperCaseWord) {
    for (int i = from; i < argv.length; i++) {
      if (Ascii.spells(argv[i], upperCaseWord)) {
        return true;
      }
    }
    return false;
  }
}
