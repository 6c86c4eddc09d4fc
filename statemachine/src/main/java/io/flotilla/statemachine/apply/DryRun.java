package io.flotilla.statemachine.apply;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.Arguments;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.command.CommandKeys;
import io.flotilla.statemachine.command.Coverage;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.Meter;
import io.flotilla.statemachine.command.ReadContext;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.command.WriteContext;
import io.flotilla.statemachine.datatypes.StringValue;
import io.flotilla.statemachine.datatypes.Value;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.StepCodec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Runs one script or transaction on the leader before it is proposed, to find the calls whose
 * replies its entry must contain.
 *
 * <p>It writes to a scratch state, into which each key is copied when a command first names it.
 * Large collections share their leaves with the copy. Commands that list keys read both states. The
 * dry run has the same limits, time and PRNG seed as the item.
 */
final class DryRun {
  /** These may use keys that are not copied, because their arguments do not name them in full. */
  private static final List<String> INDIRECT = List.of("move", "copy", "sort", "sort_ro");

  enum Purpose {
    /** Ends at the first call that needs a reply. */
    DETECT,
    /** Records the replies for the entry's first item. */
    RECORD,
    /** Runs several items for their subscriber counts, and records no access statistics. */
    COUNT
  }

  final ReplyRecorder recorder;
  final Purpose purpose;
  private final Databases real;
  private final ShardState scratch = new ShardState();
  private final CommandExecutor executor;
  private final ScratchKeys copied = new ScratchKeys();
  private final Map<Integer, KeyOverlay> overlays = new TreeMap<>();

  /** Keys that the item may list and inspect although the dry run did not. */
  private final List<DatabaseKey> unlisted = new ArrayList<>();

  private final CopiedPages pages = new CopiedPages();
  private @Nullable Runnable nextScan;
  private long copiedBytes;
  private boolean hasStopped;
  private boolean listsKeys;
  private boolean neededReplies;
  private int seededItems;

  /** Whether the next item may find another state in the entry than here. */
  private boolean mayDiverge;

  /** Ends the dry run. The item's calls beyond this point will fail. */
  private static final class Stopped extends RuntimeException {
    private static final long serialVersionUID = 1;

    Stopped() {
      super(null, null, false, false);
    }
  }

  DryRun(ReplyRecorder recorder, Purpose purpose) {
    this.recorder = recorder;
    this.purpose = purpose;
    ShardState state = recorder.state;
    real = state.databases();
    scratch.initialize(recorder.hash());
    scratch.index = state.index + 1;
    scratch.featureLevel = state.featureLevel;
    scratch.replicatedTimeMillis = recorder.nowMillis;
    scratch.clock.beginDryRun(state.clock, recorder.nowMicros);
    scratch.settings.override(state.settings.values());
    scratch.libraries.copyFrom(state.libraries);
    scratch.ownership.copyFrom(state.ownership);
    scratch.databases().accessStats().settings(real.accessStats().settings());
    scratch.databases().countPackedSizes(true);
    scratch.databases().beginWrite(recorder.nowMillis, scratch.index);
    executor = new CommandExecutor(recorder.forecast.table, scratch);
    executor.beginEntry(recorder.budget);
  }

  void run(BatchItem item, Scope scope, boolean usesKeys) {
    BatchItem inner = item instanceof BatchItem.Forwarded forwarded ? forwarded.item() : item;
    if (StepCodec.kindOf(inner) != null) {
      mayDiverge = true; // It may change or lock keys.
      return;
    }
    mayDiverge |= new LockChecks(recorder.forecast.table, recorder.state).mustWait(item);
    if (executor.localValues().isSimpleRead(inner)) {
      return;
    }
    mayDiverge |=
        inner instanceof BatchItem.LocalRead
            || (inner instanceof BatchItem.Transaction transaction
                && !transaction.watched().isEmpty());
    long randomSeed = ReplicaLocalValues.itemSeed(recorder.entrySeed(), seededItems++);
    List<byte[][]> commands =
        ReplyRecorder.commandsOf(item).stream().map(this::withSource).toList();
    real.beginRead(recorder.nowMillis, recorder.state.replicatedTimeMillis);
    scratch.databases().accessStats().counting(usesKeys);
    executor.localValues().dryRun(this);
    executor.repliesNeeded(false);
    executor.begin(
        item.caller(), scope, /* keepsReply= */ false, 0, /* transaction= */ true, randomSeed);
    try {
      executor.call(new BatchItem.Transaction(List.of(), commands, item.caller()));
      executor.end();
      if (purpose == Purpose.RECORD && listsKeys) {
        recordUnlisted();
      }
    } catch (Stopped stopped) {
      hasStopped = true;
      neededReplies = true;
    } finally {
      real.stats().rollBackRead();
    }
  }

  /** Whether it can run a further item. */
  boolean mayContinue() {
    return !hasStopped && !mayDiverge && !executor.isExhausted();
  }

  boolean hasStopped() {
    return hasStopped;
  }

  boolean neededReplies() {
    return neededReplies;
  }

  long steps() {
    return executor.lastSteps();
  }

  /** The scratch state has no cached scripts. */
  private byte[][] withSource(byte[][] argv) {
    boolean writes = Ascii.equalsIgnoreCase(argv[0], "EVALSHA");
    byte[] source =
        argv.length > 1 && (writes || Ascii.equalsIgnoreCase(argv[0], "EVALSHA_RO"))
            ? recorder.source(argv[1])
            : null;
    if (source == null) {
      return argv;
    }
    byte[][] eval = argv.clone();
    eval[0] = Ascii.bytes(writes ? "EVAL" : "EVAL_RO");
    eval[1] = source;
    return eval;
  }

  Reply nodeReply(Command command, boolean plain, byte[][] argv) {
    neededReplies = true;
    Reply reply = purpose != Purpose.DETECT ? recorder.nodeReply(command, plain, argv) : null;
    if (reply == null) {
      throw new Stopped();
    }
    return reply;
  }

  Reply call(WriteContext context, Command command, byte[][] argv) {
    if (!command.acceptsCount(argv.length) || command.runsScript()) {
      return executor.call(command, argv);
    }
    if (CallForecast.inspectsAccess(command)) {
      return inspect(context, command, argv);
    }
    if (command.coverage() == Coverage.NAMED_DATABASES) {
      throw new Stopped(); // After SWAPDB, keys would be copied from the wrong database.
    }
    if (command.coverage().hasUnnamedKeys() && !command.writes()) {
      return list(context, command, argv);
    }
    if (command.coverage().hasUnnamedKeys()) {
      return flush(context, command, argv);
    }
    mayDiverge |= INDIRECT.contains(command.fullName());
    int[] keyIndexes = command.keyIndexes(argv);
    boolean deletes = command.fullName().equals("del") || command.fullName().equals("unlink");
    for (int i = 0; keyIndexes != null && i < keyIndexes.length; i++) {
      copy(context, argv[keyIndexes[i]], !deletes);
      mayDiverge |=
          command.writes()
              && recorder.state.blocked.waiters.isAwaited(
                  new DatabaseKey(context.scope().database(), argv[keyIndexes[i]]));
    }
    Reply reply =
        pages.count(
            scratch.databases(),
            () -> CommandKeys.of(context.scope().database(), command, argv),
            () -> executor.call(command, argv));
    stopIfCopiesAreTooLarge();
    return reply;
  }

  private void stopIfCopiesAreTooLarge() {
    if (copiedBytes + pages.bytes() - pages.reservedBytes() > recorder.budget.replyBytes()) {
      throw new Stopped();
    }
  }

  private KeyOverlay overlay(int database) {
    return overlays.computeIfAbsent(
        database, each -> new KeyOverlay(real.at(each), scratch.databases().at(each)));
  }

  private Reply flush(WriteContext context, Command command, byte[][] argv) {
    Reply reply = executor.call(command, argv);
    for (int i = 0; i < Databases.COUNT && !(reply instanceof Reply.Error); i++) {
      overlay(i).isFlushed |=
          command.coverage() == Coverage.ALL_DATABASES || i == context.scope().database();
    }
    return reply;
  }

  private Reply inspect(WriteContext context, Command command, byte[][] argv) {
    neededReplies = true;
    if (purpose == Purpose.DETECT) {
      throw new Stopped();
    }
    DatabaseKey key = new DatabaseKey(context.scope().database(), argv[2]);
    // The command needs the key only to check that it exists.
    boolean temporary = copy(context, argv[2], false);
    Reply reply = executor.call(command, argv);
    if (reply instanceof Reply.Int) {
      reply = record(temporary ? real : scratch.databases(), key);
    }
    if (temporary) {
      copied.remove(scratch.databases(), key);
      overlay(key.database()).replaced.remove(key.key());
      copiedBytes -= ScratchKeys.bytesOf(key, null);
    }
    return reply;
  }

  private Reply record(Databases databases, DatabaseKey key) {
    Keyspace keyspace = databases.at(key.database());
    boolean lfu = scratch.databases().accessStats().settings().policy().isLfu();
    Reply reply =
        Reply.integer(lfu ? keyspace.frequency(key.key()) : keyspace.idleSeconds(key.key()));
    if (purpose == Purpose.RECORD
        && !recorder.record(ReplicaLocalValues.keyId(keyspace, key.key()), reply)) {
      throw new Stopped();
    }
    return reply;
  }

  /** Returns false if the key does not exist, or if the scratch state is already current for it. */
  private boolean copy(WriteContext context, byte[] name, boolean withValue) {
    // LFU counts one access per array.
    DatabaseKey key = new DatabaseKey(context.scope().database(), name.clone());
    if (!copied.add(key)) {
      return false;
    }
    Keyspace from = real.at(key.database());
    Keyspace to = context.keyspace();
    KeyOverlay overlay = overlay(key.database());
    boolean exists = !overlay.isFlushed && from.exists(name) && !to.exists(name);
    Value value = exists && withValue ? from.inspect(name) : null;
    copiedBytes += ScratchKeys.bytesOf(key, value);
    stopIfCopiesAreTooLarge();
    if (exists) {
      overlay.replaced.add(key.key());
      to.restore(
          key.key(),
          value == null ? StringValue.of(new byte[0]) : pages.copyOf(value),
          from.expiresAtMillis(name),
          scratch.index);
      to.setAccessStats(key.key(), from.idleSeconds(name), from.frequency(name));
    } else {
      unlisted.add(key);
    }
    real.stats().rollBackRead();
    real.beginRead(recorder.nowMillis, recorder.state.replicatedTimeMillis);
    return exists;
  }

  private Reply list(WriteContext context, Command command, byte[][] argv) {
    listsKeys = true;
    Scope scope = context.scope();
    KeyOverlay overlay = overlay(scope.database());
    if (command.fullName().equals("randomkey")) {
      long call = ReplicaLocalValues.drawId(context);
      Reply key =
          overlay.randomKey(
              context.random(),
              () -> readReal(context, scope, command, argv),
              () -> executor.call(command, argv));
      context.random().reseed(call);
      if (purpose != Purpose.DETECT && !recorder.record(call, key)) {
        throw new Stopped();
      }
      return key;
    }
    Reply reply = readReal(context, scope, command, argv);
    if (command.fullName().equals("scan")
        && reply instanceof Reply.Array page
        && page.elements().getFirst() instanceof Reply.Bulk cursor) {
      byte[][] next = argv.clone();
      next[1] = cursor.bytes();
      nextScan =
          Ascii.text(next[1]).equals("0")
              ? null
              : () -> addPage(scope, readReal(context, scope, command, next));
      return Reply.array(cursor, overlay.merge(page.elements().getLast(), Reply.array(List.of())));
    }
    return switch (command.fullName()) {
      case "dbsize" -> Reply.integer(overlay.size());
      case "keys" -> overlay.merge(reply, executor.call(command, argv));
      default -> reply;
    };
  }

  private Reply readReal(WriteContext context, Scope scope, Command command, byte[][] argv) {
    ReadContext read =
        new ReadContext(
            real, context.limits(), context.random(), context.featureLevel(), context.scripts());
    read.scope(scope);
    read.inScript(context.isInScript());
    read.meter().beginItem(context.meter().limits(), true);
    try {
      context.meter().work(Meter.ELEMENT_STEPS);
      return ((Command.Body.Read) command.body()).function().execute(read, new Arguments(argv));
    } catch (CommandException rejected) {
      return rejected.reply();
    } finally {
      context.meter().worked(read.meter().usedSteps());
    }
  }

  private void addPage(Scope scope, Reply reply) {
    if (reply instanceof Reply.Array page
        && page.elements().getLast() instanceof Reply.Array keys) {
      keys.elements()
          .forEach(
              each -> unlisted.add(new DatabaseKey(scope.database(), ((Reply.Bulk) each).bytes())));
    }
  }

  /**
   * Records the keys that the item has created, and those after its last SCAN page, which the page
   * reaches if other keys expire or are evicted before the entry is applied.
   */
  private void recordUnlisted() {
    if (nextScan != null) {
      nextScan.run();
    }
    for (DatabaseKey key : unlisted) {
      Databases databases = copied.contains(key) ? scratch.databases() : real;
      if (databases.at(key.database()).exists(key.key())) {
        neededReplies = true;
        record(databases, key);
      }
    }
  }
}
