package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.commands.keys.SortByLookups;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Collects the slots that a command or transaction needs, and decides whether this shard runs it.
 *
 * <pre>
 *   all are served                                     it runs
 *   one is served, and one belongs to another shard    CROSSSLOT for a plain client: no shard can run it
 *   otherwise                                          Elsewhere: routing it again can succeed
 * </pre>
 *
 * <p>From feature level 4 on, a client's named keys on different shards get Elsewhere too: its node
 * had a stale view, and coordinates a transaction across shards when it routes the request again.
 *
 * <p>A key of database 0 needs its own slot, and any other key the anchor slot of its database.
 *
 * <p>A shard that serves all slots although database 0 counts as split is in a <i>rehearsal</i>.
 * Any two slots may later be on different shards, so it limits each item to one.
 *
 * <p>Confined to the shard loop.
 */
final class RequiredSlots {
  static final Reply.Error ON_DIFFERENT_SHARDS =
      new Reply.Error(
          "CROSSSLOT The databases or keys in the request are stored on different shards. Keep the"
              + " keys in one database other than 0, or move the databases to one shard with"
              + " 'flotilla slots move'");

  private static final Reply.Error FAILS_AFTER_SPLIT =
      new Reply.Error(
          "CROSSSLOT The request uses several databases, or keys outside its declared slot, which"
              + " can fail on several shards. It is rejected while flotilla-plain-split is yes");

  private static final Reply.Error PARTIAL_IN_SCRIPT =
      new Reply.Error(
          "ERR Script attempted to access all keys of database 0, which is split by slot. Send the"
              + " command outside a script, or use another database");

  private static final int NONE = -1;

  private final ShardState state;
  private boolean anyServed;
  private boolean anyOnOtherShard;
  private boolean anyWholeDatabase;
  private int firstUnserved = NONE;
  private Reply.@Nullable Error splitError;

  // The current item or read.
  private boolean rehearsal;
  private int rehearsedSlot = NONE;

  RequiredSlots(ShardState state) {
    this.state = state;
  }

  /** Starts an item or a read, which makes one collection for each of its commands. */
  void beginItem(Scope scope) {
    rehearsal =
        scope.mode() == Scope.Mode.PLAIN_SPLIT
            && state.featureLevel >= FeatureLevel.SPLIT_CHECKS
            && state.ownership.servedCount() == HashSlot.COUNT;
    rehearsedSlot = NONE;
  }

  /** Starts a new collection. */
  void clear() {
    splitError = null;
    anyServed = false;
    anyOnOtherShard = false;
    anyWholeDatabase = false;
    firstUnserved = NONE;
  }

  /**
   * Returns null if the shard serves all collected slots, and otherwise the reply.
   *
   * @param fromClient false for the call of a script and for an imported write
   */
  @Nullable Reply rejection(Scope scope, boolean fromClient) {
    if (firstUnserved == NONE) {
      return splitError;
    }
    boolean canBeCoordinated =
        fromClient
            && !anyWholeDatabase
            && state.featureLevel >= FeatureLevel.CROSS_SHARD_TRANSACTIONS;
    return scope.isPlain() && anyServed && anyOnOtherShard && !canBeCoordinated
        ? ON_DIFFERENT_SHARDS
        : new Reply.Elsewhere(firstUnserved);
  }

  /** Adds what a command with a valid number of arguments needs. */
  void addCommand(Scope scope, Command command, byte[][] argv, boolean withinScript) {
    int database = scope.database();
    if (withinScript && scope.isPlain() && addScriptCall(scope, command, argv)) {
      return;
    }
    if (scope.isPlain() && addUnnamedKeys(scope, command, argv)) {
      return;
    }
    if (database != Databases.FIRST && command.coverage() != Coverage.ALL_DATABASES) {
      if (!command.keySpecs().isEmpty() || command.coverage().hasUnnamedKeys()) {
        addSlot(Databases.anchorSlot(database));
      }
      return;
    }
    int singleKeyIndex = command.singleKeyIndex();
    if (singleKeyIndex > 0) {
      addKey(database, argv[singleKeyIndex]);
      return;
    }
    int[] keyIndexes = command.keyIndexesAt(state.featureLevel, argv);
    if (keyIndexes != null) {
      for (int keyIndex : keyIndexes) {
        addKey(database, argv[keyIndex]);
      }
    }
    SlotSet inCutOver = state.moving.inCutOver();
    // A script cannot pause midway, so its listings omit the slots that it cannot access.
    if (!inCutOver.isEmpty()
        && command.coverage().hasUnnamedKeys()
        && (command.writes() || !withinScript)) {
      addSlot(inCutOver.first());
    }
  }

  /**
   * Adds what a call needs because a plain client's script makes it. Returns whether that is all.
   */
  private boolean addScriptCall(Scope scope, Command command, byte[][] argv) {
    if (rehearsedSlot == NONE) {
      rehearsedSlot = Databases.anchorSlot(Databases.FIRST); // where scripts without keys run
    }
    if (state.featureLevel >= FeatureLevel.UNNAMED_KEYS
        && !scope.allowsAnyKeys()
        && SortByLookups.leavesSlot(command, argv)) {
      splitError = PARTIAL_IN_SCRIPT;
      return true;
    }
    if (state.featureLevel < FeatureLevel.SPLIT_CHECKS
        || !command.coverage().includesDatabase0(scope.database())) {
      return false;
    }
    if (scope.mode() == Scope.Mode.PLAIN_SPLIT) {
      splitError = PARTIAL_IN_SCRIPT;
    } else {
      addDatabase(Databases.FIRST); // The client's node may not know of a split yet.
    }
    return true;
  }

  /**
   * Adds what a plain client's command needs beyond its keys in the selected database. Returns
   * whether that is all it needs.
   */
  private boolean addUnnamedKeys(Scope scope, Command command, byte[][] argv) {
    if (command.coverage() == Coverage.NAMED_DATABASES) {
      int one = DatabaseArguments.parse(argv[1]);
      int other = DatabaseArguments.parse(argv[2]);
      if (one != DatabaseArguments.INVALID && other != DatabaseArguments.INVALID && one != other) {
        addDatabase(one);
        addDatabase(other);
      }
      return true;
    }
    return switch (command.fullName()) {
      case "move", "copy" -> {
        addKey(scope.database(), argv[1]);
        addKey(
            DatabaseArguments.destination(command, argv, scope.database()),
            argv[command.fullName().equals("move") ? 1 : 2]);
        yield true;
      }
      default -> {
        if (SortPatterns.firstOption(scope, command, argv) != null) {
          addDatabase(scope.database());
        }
        yield false;
      }
    };
  }

  void addKey(int database, byte[] key) {
    addSlot(
        database == Databases.FIRST
            ? state.databases().at(database).slotOf(key) // which the command's lookup reuses
            : Databases.anchorSlot(database));
  }

  private void addDatabase(int database) {
    anyWholeDatabase = true;
    if (database != Databases.FIRST) {
      addSlot(Databases.anchorSlot(database));
      return;
    }
    if (rehearsal) {
      splitError = FAILS_AFTER_SPLIT;
    }
    int served = state.ownership.servedCount();
    SlotSet inCutOver = state.moving.inCutOver();
    anyServed |= served > 0;
    anyOnOtherShard |= served + inCutOver.size() < HashSlot.COUNT;
    if (served < HashSlot.COUNT && firstUnserved == NONE) {
      firstUnserved = state.ownership.firstUnserved();
    }
  }

  private void addSlot(int slot) {
    if (rehearsal) {
      rehearsedSlot = rehearsedSlot == NONE ? slot : rehearsedSlot;
      splitError = slot == rehearsedSlot ? splitError : FAILS_AFTER_SPLIT;
    }
    if (state.ownership.owns(slot)) {
      anyServed = true;
    } else {
      anyOnOtherShard |= !state.moving.inCutOver().has(slot);
      firstUnserved = firstUnserved == NONE ? slot : firstUnserved;
    }
  }
}
