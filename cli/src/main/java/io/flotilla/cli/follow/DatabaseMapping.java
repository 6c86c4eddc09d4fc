package io.flotilla.cli.follow;

import io.flotilla.cli.client.CliException;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import java.util.List;
import java.util.function.ToLongBiFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Maps the source's databases to Flotilla's, according to the options of {@code flotilla import}.
 *
 * @param selected the databases to merge into database 0; empty if none were named
 * @param mergeAll whether all databases are merged into database 0
 * @param keep whether databases keep their numbers
 */
public record DatabaseMapping(List<Long> selected, boolean mergeAll, boolean keep) {
  static final int NOT_COPIED = -1;
  private static final int PLAIN_DATABASES = 16;

  /** Returns Flotilla's database for one of the source, or {@link #NOT_COPIED}. */
  int target(int source) {
    if (keep) {
      return source < PLAIN_DATABASES ? source : NOT_COPIED;
    }
    return mergeAll || (selected.isEmpty() ? source == 0 : selected.contains((long) source))
        ? 0
        : NOT_COPIED;
  }

  /** The migration owns this many of Flotilla's databases, starting at 0. */
  int targetCount() {
    return keep ? PLAIN_DATABASES : 1;
  }

  boolean copies(int source) {
    return target(source) != NOT_COPIED;
  }

  List<Integer> copied(List<Integer> databases) {
    return databases.stream().filter(this::copies).toList();
  }

  /** Adds up a figure over the copied databases of all masters. */
  long sum(RedisSource source, ToLongBiFunction<ServerInfo, Integer> figure) {
    return source.masters().stream()
        .flatMapToLong(master ->
            copied(master.databases()).stream()
                .mapToLong(database -> figure.applyAsLong(master, database)))
        .sum();
  }

  /** Returns those of these databases that are left behind without the user's consent. */
  List<Integer> missed(List<Integer> databases) {
    return databases.stream().filter(database -> selected.isEmpty() && !copies(database)).toList();
  }

  /** Throws if the source has keys that would be left behind without the user's consent. */
  void requireComplete(RedisSource source) {
    List<Integer> missed = missed(source.databases());
    if (!missed.isEmpty()) {
      throw new CliException(
          ExitCode.REFUSED,
          "other-databases",
          "The source has keys in databases "
              + missed
              + ". Choose what to copy with --keep-databases (0 to 15), --database N or --all-databases.");
    }
  }

  /** The options in a canonical form. */
  String options() {
    if (keep || mergeAll) {
      return keep ? "--keep-databases" : "--all-databases";
    }
    return (selected.isEmpty() ? Stream.of(0L) : selected.stream())
        .distinct()
        .sorted()
        .map(database -> "--database " + database)
        .collect(Collectors.joining(" "));
  }
}
