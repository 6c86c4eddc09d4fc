package io.flotilla.statemachine.command;

import io.flotilla.statemachine.command.KeySpec.KeyFlag;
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

  /** The keys that a write only reads or adds to. Redis counts them as hits or misses. */
  public static List<DatabaseKey> sources(int database, Command command, byte[][] argv) {
    return command.keySpecs().stream()
        .filter(spec ->
            spec.flags().contains(KeyFlag.ACCESS)
                && !spec.flags().contains(KeyFlag.UPDATE)
                && !spec.flags().contains(KeyFlag.DELETE))
        .flatMapToInt(spec -> Arrays.stream(command.keyIndexes(argv, spec)))
        .mapToObj(index -> new DatabaseKey(database, argv[index]))
        .toList();
  }
}
