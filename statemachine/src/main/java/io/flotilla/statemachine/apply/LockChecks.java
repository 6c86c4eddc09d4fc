package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.apply.SenderWindow.Outcome;
import io.flotilla.statemachine.apply.Senders.Sender;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.DatabaseArguments;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.RedisErrors;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.command.SortPatterns;
import io.flotilla.statemachine.commands.keys.BulkLoadCommands;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.scripting.compiler.ListingNames;
import io.flotilla.statemachine.transactions.Operation;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides which requests must wait for the locks of transactions across shards. No check changes
 * any state.
 *
 * <pre>
 *   a command, WATCH, EVALUATE without an ID           waits for the keys that it names
 *   MULTI                                              for those of its commands, and the watched keys
 *   a script or a SORT pattern, which cannot pause     for its slots, or its whole database
 *   a cluster client's script that names a listing     for the database
 *   FLUSHDB, FLUSHALL, SWAPDB                          for their databases
 *   a listing, such as KEYS, SCAN or DBSIZE            for its database, or the slot that it names
 *   LOCK with waits                                    for the locks of other transactions
 *   all other steps                                    never
 * </pre>
 *
 * <p>Confined to the shard loop.
 */
public final class LockChecks {
  private final CommandTable table;
  private ShardState state;
  private boolean ignored;

  LockChecks(CommandTable table, ShardState state) {
    this.table = table;
    this.state = state;
  }

  /** Switches to this state. */
  void rebind(ShardState newState) {
    state = newState;
  }

  /** Makes all keys count as unlocked, for the duration of a read that may be stale. */
  void ignore(boolean on) {
    ignored = on;
  }

  /** Whether nothing is locked. */
  public boolean isEmpty() {
    return state.transactions.isEmpty() || ignored;
  }

  /** A number that changes whenever an entry releases locks. */
  public long releases() {
    return state.transactions.releases();
  }

  /** The attempts that have locked a whole database, or one of the selected keys in it. */
  public List<TransactionId> holdersOf(int database, Predicate<byte[]> keys) {
    return state.transactions.holders().stream()
        .filter(holder ->
            (holder.databases >> database & 1) != 0
                || holder.keys.stream()
                    .anyMatch(key -> key.database() == database && keys.test(key.key())))
        .map(holder -> holder.id)
        .toList();
  }

  /** The attempts for whose locks a listing would wait now. */
  public List<TransactionId> holdersOf(Scope scope, Command listing, byte[][] argv) {
    LockFootprint footprint = footprint(scope, listing, argv);
    return state.transactions.holders().stream()
        .filter(footprint::meetsWithoutName)
        .map(holder -> holder.id)
        .toList();
  }

  /** Whether this attempt holds locks on the shard. */
  public boolean isHolder(TransactionId id) {
    return state.transactions.holder(id) != null;
  }

  /** Whether a LOCK {@linkplain TransactionStep.Lock#yields yields} to one that is held now. */
  public boolean mustYield(TransactionStep.Lock lock) {
    long sinceMillis = state.replicatedTimeMillis - TransactionStep.Lock.LONG_HELD_MILLIS;
    return lock.yields() && state.transactions.conflict(lock, sinceMillis) != null;
  }

  /** Whether a transaction has locked this key. */
  public boolean isLocked(DatabaseKey key) {
    return !isEmpty() && state.transactions.holderOf(key) != null;
  }

  /** Whether one of these keys is locked. */
  public boolean blocks(LockFootprint footprint) {
    return !isEmpty() && footprint.meets(state.transactions);
  }

  /** Whether a transaction has held locks since this time. */
  public boolean hasLocksSince(long millis) {
    return state.transactions.holders().stream().anyMatch(each -> each.timeMillis <= millis);
  }

  /** Whether such a transaction has locked one of these keys. */
  public boolean blocksSince(LockFootprint footprint, long millis) {
    return footprint.meetsSince(state.transactions, millis);
  }

  /** Whether an item, which is not a reference to chunks, would be deferred now. */
  public boolean mustWait(BatchItem item) {
    if (isEmpty()) {
      return false;
    }
    return item instanceof BatchItem.Forwarded forwarded
        ? mayRun(forwarded) && mustWait(forwarded.scope(), forwarded.item())
        : mustWait(Scope.CLUSTER, item);
  }

  private boolean mustWait(Scope scope, BatchItem item) {
    return switch (item) {
      case BatchItem.Single single -> mustWait(scope, find(single.argv()), single.argv());
      case BatchItem.LocalRead read -> mustWait(read.scope(), read.command(), read.argv());
      default -> blocks(withScripts(footprint(scope, item), scope, item));
    };
  }

  /** Whether a command or step would be deferred now. */
  boolean mustWait(Scope scope, @Nullable Command command, byte[][] argv) {
    if (isEmpty()) {
      return false;
    }
    if (StepCodec.kindOf(argv) == TransactionStep.Kind.LOCK) {
      TransactionStep.Lock lock = (TransactionStep.Lock) StepCodec.decode(argv);
      return lock.waits() && state.transactions.conflict(lock) != null && !mustYield(lock);
    }
    if (command != null && usesOneKey(command) && command.acceptsCount(argv.length)) {
      return isLocked(new DatabaseKey(scope.database(), argv[command.singleKeyIndex()]));
    }
    return blocks(footprint(scope, command, argv));
  }

  /** Whether a blocked client cannot be served now. */
  boolean mustWait(Waiter waiter) {
    byte[][] argv = waiter.condition().retryArgv();
    return !isEmpty() && mustWait(waiter.scope(), find(argv), argv);
  }

  /** Whether the {@link Deduplicator} may still let the item run. */
  private boolean mayRun(BatchItem.Forwarded item) {
    Sender sender = state.senders.find(item.sender());
    if (sender == null
        || item.number() < sender.window.floor()
        || sender.window.get(item.number()) != Outcome.NOT_APPLIED) {
      return false;
    }
    Outcome previous = item.hasPrevious() ? sender.window.get(item.previousNumber()) : Outcome.RAN;
    return previous == Outcome.RAN || previous == Outcome.NOT_APPLIED;
  }

  private @Nullable Command find(byte[][] argv) {
    return BulkLoadCommands.find(table, argv, state.featureLevel);
  }

  /** Whether a command reads keys that it does not name. */
  public static boolean isListing(Command command) {
    return command.coverage().hasUnnamedKeys() && !command.writes();
  }

  private static boolean usesOneKey(Command command) {
    return command.singleKeyIndex() > 0
        && !(command.body() instanceof Command.Body.Node)
        && !hasDestination(command)
        && !SortPatterns.isSort(command);
  }

  private static boolean hasDestination(Command command) {
    return command.fullName().equals("move") || command.fullName().equals("copy");
  }

  // ---------------------------------------------------------------- footprints

  /** The keys that an item may use. */
  public LockFootprint footprint(BatchItem item) {
    LockFootprint footprint = footprintOfArguments(item);
    return item instanceof BatchItem.Forwarded
        ? footprint
        : withScripts(footprint, Scope.CLUSTER, item);
  }

  /**
   * The same without the keys that its scripts may list. Other threads may call it, and get those
   * of an earlier level.
   */
  public LockFootprint footprintOfArguments(BatchItem item) {
    return item instanceof BatchItem.Forwarded forwarded
        ? footprint(forwarded.scope(), forwarded.item())
        : footprint(Scope.CLUSTER, item);
  }

  /** The keys that a command or step may use. */
  public LockFootprint footprint(Scope scope, @Nullable Command command, byte[][] argv) {
    LockFootprint footprint = footprintOfArguments(scope, command, argv);
    addListingScript(footprint, scope, command, argv);
    return footprint;
  }

  private LockFootprint footprintOfArguments(
      Scope scope, @Nullable Command command, byte[][] argv) {
    LockFootprint footprint = new LockFootprint();
    TransactionStep.Kind step = StepCodec.kindOf(argv);
    if (step == null) {
      addCommand(footprint, scope, command, argv);
    } else if (step == TransactionStep.Kind.LOCK || step == TransactionStep.Kind.EVALUATE) {
      addStep(footprint, StepCodec.decode(argv));
    }
    return footprint;
  }

  private LockFootprint footprint(Scope scope, BatchItem item) {
    return switch (item) {
      case BatchItem.Single single ->
          footprintOfArguments(scope, find(single.argv()), single.argv());
      case BatchItem.LocalRead read ->
          footprintOfArguments(read.scope(), read.command(), read.argv());
      case BatchItem.Transaction transaction -> footprintOfTransaction(scope, transaction);
      case BatchItem.Forwarded forwarded -> footprintOfArguments(forwarded);
      case BatchItem.Chunked lost -> new LockFootprint();
    };
  }

  private LockFootprint footprintOfTransaction(Scope scope, BatchItem.Transaction transaction) {
    LockFootprint footprint = new LockFootprint();
    for (BatchItem.Watched watched : transaction.watched()) {
      footprint.addKey(new DatabaseKey(watched.database(), watched.key()));
    }
    Scope selected = scope;
    for (byte[][] argv : transaction.commands()) {
      if (!DatabaseArguments.isSelect(argv)) {
        addCommand(footprint, selected, find(argv), argv);
        if (Ascii.equalsIgnoreCase(argv[0], "SCANSLOTS")
            && state.featureLevel >= FeatureLevel.LISTINGS_WAIT) {
          footprint.addDatabase(Databases.FIRST);
        }
        continue;
      }
      // At the cluster port, an import selects its database with the first command.
      int database = DatabaseArguments.parse(argv[1]);
      if (database != DatabaseArguments.INVALID) {
        selected = Scope.plain(database, scope.mode() != Scope.Mode.PLAIN);
      }
    }
    return footprint;
  }

  private LockFootprint withScripts(LockFootprint footprint, Scope scope, BatchItem item) {
    ReplyRecorder.commandsOf(item)
        .forEach(argv -> addListingScript(footprint, scope, find(argv), argv));
    return footprint;
  }

  /** A plain client's script moves to its coordinator instead. */
  private void addListingScript(
      LockFootprint footprint, Scope scope, @Nullable Command command, byte[][] argv) {
    if (!scope.isPlain()
        && state.featureLevel >= FeatureLevel.WHOLE_LISTINGS
        && command != null
        && command.runsScript()
        && command.acceptsCount(argv.length)
        && (namesListing(command, argv[1])
            || Arrays.stream(argv).skip(3).anyMatch(ListingNames::isName))) {
      footprint.addDatabase(Databases.FIRST);
    }
  }

  private boolean namesListing(Command command, byte[] script) {
    if (command.fullName().startsWith("fcall")) {
      var function = state.libraries.set().function(script);
      return function != null && function.library().namesListing();
    }
    if (command.fullName().startsWith("evalsha")) {
      Script cached = state.scripts.find(Ascii.text(script).toLowerCase(Locale.ROOT));
      return cached != null && cached.namesListing();
    }
    return ListingNames.occurIn(script);
  }

  private void addStep(LockFootprint footprint, TransactionStep step) {
    switch (step) {
      case TransactionStep.Lock lock -> footprint.addAll(LockFootprint.of(lock));
      case TransactionStep.Evaluate read when read.id() == null && read.waits() ->
          read.operations().forEach(operation -> addOperation(footprint, operation));
      default -> {}
    }
  }

  private void addOperation(LockFootprint footprint, Operation operation) {
    switch (operation) {
      case Operation.Call call ->
          addCommand(footprint, Scope.plain(call.database(), true), find(call.argv()), call.argv());
      case Operation.Version version -> footprint.addKey(version.key());
      case Operation.StreamPosition position -> footprint.addKey(position.key());
      case Operation.Watch watch -> footprint.addKey(watch.key());
      case Operation.IsLocked query -> {}
      case Operation.Source source -> {}
      case Operation.Peek peek -> {}
      case Operation.Environment environment -> {}
    }
  }

  private void addCommand(
      LockFootprint footprint, Scope scope, @Nullable Command command, byte[][] argv) {
    if (command == null
        || !command.acceptsCount(argv.length)
        || command.body() instanceof Command.Body.Node) {
      return;
    }
    int database = scope.database();
    if (command.coverage() == Coverage.NAMED_DATABASES) {
      addDatabase(footprint, argv[1]);
      addDatabase(footprint, argv[2]);
    } else if (command.coverage() == Coverage.ALL_DATABASES && command.writes()) {
      footprint.addAllDatabases();
    } else if (command.coverage().hasUnnamedKeys() && command.writes()) {
      footprint.addDatabase(database);
    } else if (isListing(command) && state.featureLevel >= FeatureLevel.LISTINGS_WAIT) {
      addListed(footprint, database, command, argv);
    } else if (hasDestination(command)) {
      footprint.addKey(new DatabaseKey(database, argv[1]));
      footprint.addKey(
          new DatabaseKey(
              DatabaseArguments.destination(command, argv, database),
              argv[command.fullName().equals("move") ? 1 : 2]));
    } else if (SortPatterns.firstOption(scope, command, argv) != null
        || (command.runsScript() && database != Databases.FIRST)) {
      footprint.addDatabase(database);
    } else {
      addNamedKeys(footprint, database, command, argv);
    }
  }

  private static void addListed(
      LockFootprint footprint, int database, Command listing, byte[][] argv) {
    if (listing.coverage() != Coverage.NAMED_SLOT) {
      footprint.addDatabase(database);
      return;
    }
    try {
      footprint.addSlot(
          (int) new Arguments(argv).integer(2, 0, HashSlot.COUNT - 1, RedisErrors.SYNTAX));
    } catch (CommandException invalid) {
      // The command rejects the slot too.
    }
  }

  private static void addDatabase(LockFootprint footprint, byte[] argument) {
    int database = DatabaseArguments.parse(argument);
    if (database != DatabaseArguments.INVALID) {
      footprint.addDatabase(database);
    }
  }

  private static void addNamedKeys(
      LockFootprint footprint, int database, Command command, byte[][] argv) {
    int[] keyIndexes = command.keyIndexes(argv);
    if (keyIndexes == null) {
      // The command rejects its arguments, but may first look up its destination and expire it.
      if (command.writes() && !command.runsScript()) {
        footprint.addKey(new DatabaseKey(database, argv[1]));
      }
      return;
    }
    if (keyIndexes.length == 0 && command.runsScript()) {
      footprint.addSlot(Databases.anchorSlot(Databases.FIRST)); // where scripts without keys run
    }
    boolean usesSlots = command.runsScript() || SortPatterns.firstOption(command, argv) != null;
    for (int keyIndex : keyIndexes) {
      if (usesSlots) {
        footprint.addSlot(HashSlot.of(argv[keyIndex]));
      } else {
        footprint.addKey(new DatabaseKey(database, argv[keyIndex]));
      }
    }
  }
}
