package io.flotilla.statemachine.simulation;

import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Turns the batches of a random history into those of plain clients in several databases, and adds
 * the commands that use two databases.
 */
final class PlainWorkload {
  /** The databases that clients select. */
  static final List<Integer> DATABASES = List.of(0, 1, 2, 15);

  private final Random random;
  private final Scope.Mode mode;
  private final long sender;
  private long number;

  /**
   * Creates a workload. While database 0 is split, it is never swapped.
   *
   * @param sender the log index of {@link #openSender}
   */
  PlainWorkload(Random random, Scope.Mode mode, long sender) {
    this.random = random;
    this.mode = mode;
    this.sender = sender;
  }

  static LogEntry openSender() {
    return new LogEntry.OpenSender(0, new NodeId("aa".repeat(20)), 1);
  }

  /** Returns the entry with its keys and commands spread over the databases. */
  LogEntry spread(LogEntry entry) {
    if (entry instanceof LogEntry.Sweep sweep) {
      return new LogEntry.Sweep(
          sweep.timestampMillis(),
          sweep.keys().stream().map(each -> new DatabaseKey(database(), each.key())).toList());
    }
    if (!(entry instanceof LogEntry.Batch batch)) {
      return entry;
    }
    List<BatchItem> items = new ArrayList<>();
    for (BatchItem item : batch.items()) {
      if (random.nextInt(mode == Scope.Mode.PLAIN ? 10 : 50) == 0) {
        items.add(forwarded(database(), new BatchItem.Single(acrossDatabases())));
      }
      items.add(
          item instanceof BatchItem.LocalRead ? item : forwarded(database(), withSelect(item)));
    }
    return new LogEntry.Batch(batch.id(), batch.timestampMillis(), items, batch.budget());
  }

  BatchItem forwarded(int database, BatchItem item) {
    number++;
    return new BatchItem.Forwarded(
        sender, number, number, false, 0, new Scope(database, mode), item);
  }

  private BatchItem withSelect(BatchItem item) {
    if (!(item instanceof BatchItem.Transaction transaction)) {
      return item;
    }
    List<byte[][]> commands = new ArrayList<>(transaction.commands());
    commands.add(random.nextInt(commands.size() + 1), Notation.arguments("SELECT " + database()));
    return new BatchItem.Transaction(
        transaction.watched().stream()
            .map(each -> new BatchItem.Watched(each.key(), each.version(), database()))
            .toList(),
        commands);
  }

  private byte[][] acrossDatabases() {
    String key = "{k}" + random.nextInt(12);
    return Notation.arguments(
        switch (random.nextInt(4)) {
          case 0 -> "SWAPDB 1 " + (mode == Scope.Mode.PLAIN ? database() : 2);
          case 1 -> "MOVE " + key + " " + database();
          case 2 -> "COPY " + key + " {k}" + random.nextInt(12) + " DB " + database() + " REPLACE";
          default -> "SORT " + key + " BY {k}* GET {k}*->a ALPHA STORE {k}" + random.nextInt(12);
        });
  }

  private int database() {
    return DATABASES.get(random.nextInt(DATABASES.size()));
  }
}
