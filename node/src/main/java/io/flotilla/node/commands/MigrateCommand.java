package io.flotilla.node.commands;

import static io.flotilla.statemachine.command.Flag.WRITE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.ACCESS;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.DELETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.INCOMPLETE;
import static io.flotilla.statemachine.command.KeySpec.KeyFlag.RW;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.AclCategory;
import io.flotilla.statemachine.command.KeySpec;
import io.flotilla.statemachine.command.KeySpec.Begin;
import io.flotilla.statemachine.command.KeySpec.Find;
import io.flotilla.statemachine.command.Row;
import java.util.EnumSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The row of MIGRATE, and where its keys stand. {@link SlotMoveCommands} answers it. */
final class MigrateCommand {
  static final List<Row> ROWS =
      List.of(
          Row.node(
                  "MIGRATE host port <key | \"\"> destination-db timeout [COPY] [REPLACE]"
                      + " [AUTH password | AUTH2 username password] [KEYS key [key ...]]")
              .summary("Waits for the keys' slot to arrive where it is moving.")
              .since("2.6.0")
              .complexity("O(1)")
              .flags(WRITE)
              .categories(AclCategory.DANGEROUS)
              .tips("nondeterministic_output")
              .keys(
                  KeySpec.at(3, RW, ACCESS, DELETE),
                  new KeySpec(
                      new Begin.Keyword("KEYS", -2),
                      new Find.Range(-1, 1, 0),
                      EnumSet.of(RW, ACCESS, DELETE, INCOMPLETE)))
              .keyFinder(MigrateCommand::findKeys));

  private MigrateCommand() {}

  /** One key in its place, or, where that is empty, all that stand behind KEYS. */
  private static boolean findKeys(byte[][] argv, KeySpec.PlaceList places) {
    if (argv[3].length > 0) {
      places.add(3);
      return true;
    }
    for (int key = behindKeys(argv); key < argv.length; key++) {
      places.add(key);
    }
    return true;
  }

  private static int behindKeys(byte[][] argv) {
    int place = 6;
    while (place < argv.length && !Ascii.spells(argv[place], "KEYS")) {
      place += Ascii.spells(argv[place], "AUTH") ? 2 : Ascii.spells(argv[place], "AUTH2") ? 3 : 1;
    }
    return place + 1;
  }

  /** The first key; null if there is none. */
  static byte @Nullable [] firstKey(byte[][] argv) {
    int first = argv[3].length > 0 ? 3 : behindKeys(argv);
    return first < argv.length ? argv[first] : null;
  }
}
