package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.commands.keys.ScanCommand;
import io.flotilla.statemachine.commands.keys.ScanCursor;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Runs the commands that list or flush a database. Each locks that database on the shards that it
 * visits until the attempt ends. Their leaders take the attempt's earlier writes into account.
 */
final class DatabaseCalls {
  /** Limits the round trips of one SCAN if the shards' slots are interleaved. */
  private static final int MAX_SCANNED_RANGES = 256;

  /** Half of the second page of an iteration. */
  private static final long INITIAL_SCAN_COUNT = 10;

  /** Lua can still unpack a page of this many stored keys and as many new ones. */
  private static final long MAX_GROWN_SCAN_COUNT = 2000;

  private final Execution execution;
  private final Attempt attempt;
  private final int database;

  DatabaseCalls(Execution execution, int database) {
    this.execution = execution;
    this.attempt = execution.attempt;
    this.database = database;
  }

  static boolean handles(Command command) {
    return command.coverage() == Coverage.DATABASE || command.coverage() == Coverage.ALL_DATABASES;
  }

  Reply run(Command command, byte[][] argv) {
    Reply ifEmpty = execution.runWithoutKeys(database, argv);
    if (ifEmpty instanceof Reply.Error) {
      return ifEmpty;
    }
    if (command.fullName().equals("scan")) {
      return slotOfCursor(argv) == HashSlot.COUNT ? ifEmpty : scan(argv);
    }
    int databases = command.coverage().databases(database);
    List<Participant> owners =
        command.coverage().includesDatabase0(database)
            ? attempt.lockEverywhere(databases)
            : List.of(attempt.lockAt(Databases.anchorSlot(database), database));
    if (command.writes()) {
      attempt.flush(owners, databases, execution.newCall(database, argv));
      return ifEmpty;
    }
    List<Supplier<Reply>> replies = read(owners, argv);
    return switch (command.fullName()) {
      case "dbsize" -> Reply.integer(replies.stream().mapToLong(each -> integer(each.get())).sum());
      case "randomkey" -> pick(replies, read(owners, Ascii.bytes("DBSIZE")));
      default -> listed(replies.stream().flatMap(each -> elements(each.get()).stream()).toList());
    };
  }

  private Reply listed(List<? extends Reply> keys) {
    if (attempt.predictor != null) {
      attempt.predictor.expect(database, keys);
    }
    return Reply.array(keys);
  }

  private List<Supplier<Reply>> read(List<Participant> owners, byte[]... argv) {
    if (owners.stream().anyMatch(each -> each.unlockedDatabases != 0)) {
      attempt.runRound(); // The locks determine the time, and thus which keys have expired.
    }
    return owners.stream()
        .map(each -> attempt.readUnnamed(each, execution.newCall(database, argv)))
        .toList();
  }

  /** Picks one shard's key, weighted by the shards' sizes. */
  private Reply pick(List<Supplier<Reply>> keys, List<Supplier<Reply>> sizes) {
    Reply picked = Reply.NIL;
    long total = 0;
    for (int i = 0; i < keys.size(); i++) {
      if (keys.get(i).get() instanceof Reply.Bulk key) {
        long size = integer(sizes.get(i).get());
        total += size;
        picked = execution.seeds.below(total) < size ? key : picked;
      }
    }
    return picked;
  }

  /** Visits the shards in slot order until they have examined COUNT keys. */
  private Reply scan(byte[][] argv) {
    List<Reply> keys = new ArrayList<>();
    byte[][] next = withGrownCount(argv);
    for (int ranges = 1; ; ranges++) {
      int slot = database == Databases.FIRST ? slotOfCursor(next) : Databases.anchorSlot(database);
      List<? extends Reply> page =
          elements(read(List.of(attempt.lockAt(slot, database)), next).getFirst().get());
      keys.addAll(elements(page.get(1)));
      long countLeft = integer(page.get(2));
      if (countLeft <= 0 || ranges == MAX_SCANNED_RANGES) {
        return Reply.array(page.getFirst(), listed(keys));
      }
      next = ScanCommand.withCount(argv, countLeft);
      next[1] = ((Reply.Bulk) page.getFirst()).bytes();
    }
  }

  /** Doubles the pages of a loop, because each takes a round trip while the database is locked. */
  private byte[][] withGrownCount(byte[][] argv) {
    Arguments arguments = new Arguments(argv);
    long minCount = execution.minScanCount;
    execution.minScanCount =
        Math.min(2 * Math.max(minCount, INITIAL_SCAN_COUNT), MAX_GROWN_SCAN_COUNT);
    return ScanCommand.countOf(argv) >= minCount || arguments.is(1, "0")
        ? argv
        : ScanCommand.withCount(argv, minCount);
  }

  private static int slotOfCursor(byte[][] argv) {
    return ScanCursor.at(new Arguments(argv), 1).slot();
  }

  private static List<? extends Reply> elements(Reply array) {
    return ((Reply.Array) array).elements();
  }

  private static long integer(Reply reply) {
    return ((Reply.Int) reply).value();
  }
}
