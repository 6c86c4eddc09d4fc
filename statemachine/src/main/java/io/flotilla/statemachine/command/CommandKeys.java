package io.flotilla.statemachine.command;

import java.util.Arrays;
import java.util.List;

/** Lists the keys that a command names, with their databases. */
public final class CommandKeys {
  private CommandKeys() {}

  /**
   * The keys in argument order; none if the arguments are too malformed to locate them. Their
   * number must be valid.
   */
  public static List<DatabaseKey> of(int database, Command command, byte[][] argv) {
    if (command.fullName().equals("move") || command.fullName().equals("copy")) {
      byte[] target = argv[command.fullName().equals("move") ? 1 : 2];
      return List.of(
          new DatabaseKey(database, argv[1]),
          new DatabaseKey(DatabaseArguments.destination(command, argv, database), target));
    }
    if (command.singleKeyIndex() > 0) {
      return List.of(new DatabaseKey(database, argv[command.singleKeyIndex()]));
    }
    int[] indexes = command.keyIndexes(argv);
    return indexes == null
        ? List.of()
        : Arrays.stream(indexes).mapToObj(index -> new DatabaseKey(database, argv[index])).toList();
  }
}
