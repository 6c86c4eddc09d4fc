package io.flotilla.statemachine.coordinator;

import io.flotilla.statemachine.apply.ReplyRecorder;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.CommandKeys;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.commands.keys.SortByLookups;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/** The keys that a request names, and the kinds of its commands. */
public final class Footprint {
  /** In the order of the commands, followed by the watched keys. May contain duplicates. */
  final List<DatabaseKey> keys = new ArrayList<>();

  /** One bit for each database that an attempt has needed whole on every shard. */
  int databases;

  /** The same for the databases that it has needed only on the owner of a slot. */
  final SortedMap<Integer, Integer> databasesAtSlot = new TreeMap<>();

  /** An arbitrary key of each numbered database that a command lists or flushes. */
  final List<DatabaseKey> coveredDatabases = new ArrayList<>();

  /** Whether a command lists or flushes database 0. */
  boolean coversDatabase0;

  /** Whether a pattern of SORT may form keys in other slots of database 0. */
  boolean sortsAcrossSlots;

  boolean swapsDatabases;

  boolean writes;

  /** Whether a command is rejected above the memory limit. */
  boolean deniesOom;

  /** Whether a command pops from one of several keys, which takes a round without predictions. */
  boolean pops;

  boolean hasScript;
  boolean hasWritingScript;
  boolean hasScriptInDatabase0;
  boolean hasScriptAcrossSlots;

  /** The keys that its commands name or watch. May contain duplicates. */
  public List<DatabaseKey> keys() {
    return Collections.unmodifiableList(keys);
  }

  public boolean writes() {
    return writes;
  }

  public boolean hasScript() {
    return hasScript;
  }

  boolean hasDatabases() {
    return databases != 0 || !databasesAtSlot.isEmpty();
  }

  /** Adds a command or a transaction that starts in this database. */
  public void add(CommandTable table, int database, BatchItem item) {
    int selected = database;
    for (byte[][] argv : ReplyRecorder.commandsOf(item)) {
      Command command = table.find(argv);
      if (DatabaseArguments.isSelect(argv)) {
        int named = DatabaseArguments.parse(argv[1]);
        selected = named == DatabaseArguments.INVALID ? selected : named;
      } else if (command != null
          && command.acceptsCount(argv.length)
          && !(command.body() instanceof Command.Body.Node)) {
        add(selected, command, argv);
      }
    }
    watchedBy(item).forEach(each -> keys.add(new DatabaseKey(each.database(), each.key())));
  }

  private void add(int database, Command command, byte[][] argv) {
    List<DatabaseKey> named = CommandKeys.of(database, command, argv);
    keys.addAll(named);
    boolean sortsWithoutStore =
        named.size() == 1 && SortPatterns.firstOption(command, argv) != null;
    writes |= command.writes() && !sortsWithoutStore;
    sortsAcrossSlots |= database == Databases.FIRST && SortByLookups.leavesSlot(command, argv);
    swapsDatabases |= command.coverage() == Coverage.NAMED_DATABASES;
    if (command.coverage().includesDatabase0(database)) {
      coversDatabase0 = true;
    } else if (command.coverage() == Coverage.DATABASE) {
      coveredDatabases.add(new DatabaseKey(database, new byte[0]));
    }
    pops |= named.size() > 1 && Rewrites.pops(command);
    deniesOom |= command.has(CommandFlag.DENYOOM);
    if (command.runsScript()) {
      hasScript = true;
      hasWritingScript |= command.writes();
      hasScriptInDatabase0 |= database == Databases.FIRST;
      hasScriptAcrossSlots |=
          named.stream().mapToInt(DatabaseKey::owningSlot).distinct().count() > 1;
    }
  }

  static List<BatchItem.Watched> watchedBy(BatchItem item) {
    return item instanceof BatchItem.Transaction transaction ? transaction.watched() : List.of();
  }
}
