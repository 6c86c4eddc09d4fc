package io.flotilla.statemachine.apply;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.access.Rights;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.Dice;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.keyspace.KeyEventChoice;
import io.flotilla.statemachine.keyspace.Keyspace;
import io.flotilla.statemachine.keyspace.MemorySettings;
import io.flotilla.statemachine.keyspace.Victims;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.snapshot.ChunkReader;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A shard's state machine: the door between the log and the keys.
 *
 * <p><b>The law.</b> The reply and the new state of entry <i>i</i> are a pure function of (state
 * <i>i</i> − 1, bytes of entry <i>i</i>). {@link #apply} reads the group, the term, the index, the
 * entry and the state, and nothing else: no clock, no dice of its own, no settings but replicated
 * ones. A replica restored from a snapshot behaves exactly as one that replayed the log.
 *
 * <p><b>Time.</b> Machine time is the largest stamp of all entries so far; it stands still while an
 * entry is applied. A read looks from a <i>now</i> that may lie ahead of it ({@link #read}).
 *
 * <p><b>Ownership.</b> Each command's slot is checked here, when it takes effect; {@link
 * Reply.Elsewhere} is the verdict on a slot that is not this shard's. A machine serves nothing
 * before its Genesis and an Own entry.
 *
 * <p><b>Faults.</b> A client's mistake is a reply. Any other exception is our own fault, would
 * happen on every replica, and is thrown: the caller stops the process rather than let replicas
 * part (docs/decisions).
 *
 * <p>One thread: the shard's loop.
 */
public final class ShardMachine {
  /** The keys of so many commands are looked for at once: as many misses as a processor takes. */
  public static final int LOOK_AHEAD = 32;

  private static final Reply[] NO_REPLIES = {};

  /** The verdict on a command whose parcel has not come whole: it was not run. */
  public static final Reply PARCEL_LOST =
      Reply.error(
          "TRYAGAIN the shard changed its leader while this large command was on its way; it was not run");

  private final long seed;
  private final Execution execution;
  private final WatchedVersions watchedVersions;
  private final WaiterService waiting;
  private final Cuts cuts;
  private final SlotMoves moves;
  private final Effects effects = new Effects();
  private final Foresight foresight = new Foresight();
  private final BatchReads reads = new BatchReads();
  private int newWaiters;
  private int lastLoggedPlace;
  private long changesAtSnapshot; // of the keyspace, when the last snapshot began

  /** The commands of the items whose keys were looked for last, by their places among them. */
  private final @Nullable Command[] coming = new Command[LOOK_AHEAD];

  private ShardState state = new ShardState();
  private Keyspace keyspace = state.databases().at(Databases.FIRST);

  /**
   * An empty machine.
   *
   * @param table all commands
   * @param groupSeed the same for all replicas of the shard: the group's part in its dice
   * @param checks hears what CHECK entries find, during {@link #step}
   */
  public ShardMachine(CommandTable table, long groupSeed, Consumer<Check> checks) {
    this.seed = groupSeed;
    this.execution = new Execution(table, state);
    this.watchedVersions = new WatchedVersions(execution);
    this.waiting = new WaiterService(execution, effects, groupSeed, state);
    this.cuts = new Cuts(checks);
    this.moves = new SlotMoves(execution, waiting, state);
  }

  // ---------------------------------------------------------------- the log

  /**
   * Applies the entry at this position of the log. What it brings besides replies gathers in {@link
   * #effects}.
   *
   * @return for a batch a reply for each of its items, in order ({@link Reply.Waits} for a client
   *     that waits, {@link Reply.Deferred} for what did not fit the budget); else nothing
   * @throws IllegalStateException if the entry raises the shard to a feature level that this
   *     program does not know: it must not go on, for it would understand what follows otherwise
   *     than the other replicas
   */
  public Reply[] apply(long entryTerm, long entryIndex, Entry entry) {
    return apply(entryTerm, entryIndex, entry, ItemListener.UNTIMED);
  }

  /** The same, telling after each item of a batch. */
  public Reply[] apply(long entryTerm, long entryIndex, Entry entry, ItemListener laps) {
    pass(entryTerm, entryIndex);
    state.machineTimeMillis = Math.max(state.machineTimeMillis, entry.stampMillis());
    keyspace.beginWrite(state.machineTimeMillis, state.index);
    state.parcels.dropAbandoned(state.machineTimeMillis);
    execution.beginEntry(
        entry instanceof Entry.Batch batch && batch.budget() != null
            ? batch.budget()
            : EntryBudget.UNLIMITED);
    Reply[] replies = run(entry, laps);
    serveAfterEntry();
    return replies;
  }

  /** Below feature level 3, the keys that a sweep made ready stay so: see {@link #hasReadyKeys}. */
  private void serveAfterEntry() {
    if (state.featureLevel >= FeatureLevel.SERVE_AFTER_EVERY_ENTRY) {
      waiting.serve();
    }
  }

  /** Only the leader sees a read in a batch, so it must not decide when a waiter is served. */
  private void serveAfter(Item item) {
    if (!(item instanceof Item.LocalRead)) {
      waiting.serve();
    }
  }

  private Reply[] run(Entry entry, ItemListener laps) {
    switch (entry) {
      case Entry.Batch batch -> {
        return replies(batch.items(), laps);
      }
      case Entry.Advance advance -> {}
      case Entry.Sweep sweep -> sweep.keys().forEach(keyspace::expire);
      case Entry.Evict evict -> evict(evict.keys());
      case Entry.Genesis genesis -> {
        if (!state.hasBegun()) {
          state.begin(genesis.hash());
          renew();
        }
      }
      case Entry.Own own -> own.slots().forEach(state.ownership::own);
      case Entry.Check asked -> cuts.beginCheck(asked.checkId(), state);
      case Entry.Settle settle -> {
        if (state.settings.settle(settle.version(), settle.settings())) {
          renew();
        }
      }
      case Entry.Libraries all -> state.libraries.replace(all.version(), all.texts());
      case Entry.Move move -> moves.apply(move.step());
      case Entry.Piece piece ->
          state.parcels.add(
              piece.parcel(), piece.place(), piece.content(), state.machineTimeMillis);
      case Entry.Unpack unpack -> {
        ByteString parcel = state.parcels.take(unpack.parcel());
        if (!parcel.isEmpty()) {
          return run(EntryCodec.decode(parcel.asReadOnlyByteBuffer()), laps);
        }
      }
      case Entry.Raise raise -> raise(raise.featureLevel());
      case Entry.Withdraw withdraw -> waiting.withdraw(withdraw.waiter());
    }
    return NO_REPLIES;
  }

  /** Passes an entry that holds nothing for the machine. */
  public void pass(long entryTerm, long entryIndex) {
    if (entryIndex <= state.index) {
      throw new IllegalStateException("entry " + entryIndex + " comes after entry " + state.index);
    }
    if (entryTerm != state.term) {
      waiting.drop();
      state.parcels.endTerm();
    }
    state.term = entryTerm;
    state.index = entryIndex;
  }

  private void evict(List<Item.Watched> keys) {
    for (Item.Watched each : keys) {
      long before = keyspace.evicted();
      keyspace.evict(each.key(), each.version());
      if (keyspace.evicted() != before) {
        moves.evicted(each.key());
      }
    }
    waiting.serve();
  }

  private void raise(int level) {
    if (level > FeatureLevel.NEWEST) {
      throw new IllegalStateException(
          "the shard was raised to feature level "
              + level
              + "; this program knows "
              + FeatureLevel.NEWEST);
    }
    state.featureLevel = Math.max(state.featureLevel, level);
    renew();
  }

  /** The state has other keys, settings or another level: whoever holds any of it is told. */
  private void renew() {
    keyspace = state.databases().at(Databases.FIRST);
    keyspace.beginWrite(state.machineTimeMillis, state.index);
    keyspace.events(execution.observer());
    keyspace.usage().settings(state.settings.memory(state.featureLevel));
    execution.renew(state);
    waiting.renew(state);
    moves.renew(state);
  }

  private Reply[] replies(List<Item> items, ItemListener laps) {
    Reply[] replies = new Reply[items.size()];
    newWaiters = 0;
    reads.beginBatch();
    int logged = 0; // a read that is not in the log must not move the dice of what is
    for (int i = 0; i < replies.length; i++) {
      int place = i % LOOK_AHEAD;
      if (place == 0) {
        for (int j = i; j < Math.min(i + LOOK_AHEAD, replies.length); j++) {
          coming[j - i] = foresee(items.get(j));
        }
        lookAhead();
      }
      if (execution.isExhausted()) {
        Arrays.fill(replies, i, replies.length, Reply.DEFERRED);
        break;
      }
      Item item = items.get(i);
      if (item instanceof Item.Parcel parcel) {
        ByteString packed = state.parcels.take(parcel.number());
        item = packed.isEmpty() ? parcel : EntryCodec.unpack(packed);
        coming[place] = item instanceof Item.Single single ? execution.find(single.argv()) : null;
      }
      execution.caller(item.caller());
      countUses(execution.observer().usesKeys(i));
      switch (item) {
        case Item.Parcel lost -> {
          logged++;
          replies[i] = PARCEL_LOST;
        }
        case Item.Single single -> {
          execution.begin(false, Dice.seed(seed, state.index, logged++));
          execution.overLimit(single.overLimit());
          replies[i] = execution.call(coming[place], single.argv());
          execution.end();
          if (replies[i] instanceof Reply.Waits) {
            waiting.add(new Waiter.Name(state.index, logged - 1), execution.awaited());
            newWaiters++;
          }
        }
        case Item.Transaction transaction -> {
          execution.begin(true, Dice.seed(seed, state.index, logged++));
          replies[i] = execution.call(transaction);
          execution.end();
        }
        case Item.LocalRead read -> replies[i] = readInBatch(items, i, read);
      }
      lastLoggedPlace = item instanceof Item.LocalRead ? lastLoggedPlace : i;
      execution.observer().itemEnded(i, replies[i]);
      serveAfter(item);
      laps.answered();
    }
    return replies;
  }

  private Reply readInBatch(List<Item> items, int place, Item.LocalRead read) {
    if (reads.isExhausted() && execution.observer().mayDeferRead(place)) {
      return Reply.DEFERRED;
    }
    long diceSeed = Dice.seed(seed, state.index, ~place);
    Reply answer = readAtMachineTime(read.command(), read.argv(), diceSeed, reads.nextLimitBytes());
    reads.charge(execution.lastRead());
    boolean mayServe = !state.waiting.waiters.isEmpty();
    return watchedVersions.remembered(items, place, state.index, mayServe, answer);
  }

  private Reply readAtMachineTime(Command command, byte[][] argv, long diceSeed, long limitBytes) {
    Reply answer = execution.read(command, argv, state.machineTimeMillis, diceSeed, limitBytes);
    if (answer == null) {
      throw new AssertionError("a read at machine time met a deadline ahead of it");
    }
    keyspace.beginWrite(state.machineTimeMillis, state.index);
    return answer;
  }

  /**
   * The place of the item that used up the budget of the batch applied last; −1 if none did. All
   * items behind it were deferred.
   */
  public int exhaustedAt() {
    return execution.isExhausted() ? lastLoggedPlace : -1;
  }

  /** Whether the batch applied last may have deferred reads, or has made many bytes of replies. */
  public boolean areBatchReadsExhausted() {
    return reads.isExhausted();
  }

  /** Begins to estimate a batch that has no budget in the log, on the state as it stands. */
  public CostEstimate estimate(EntryBudget budget) {
    // A read leaves the keyspace as it is even where a key has expired.
    keyspace.beginRead(state.machineTimeMillis, state.machineTimeMillis);
    countUses(false);
    return new CostEstimate(
        execution,
        keyspace,
        budget,
        state.settings.maxSteps(),
        (command, argv) ->
            requireNonNull(
                execution.read(command, argv, state.machineTimeMillis, seed, budget.replyBytes())));
  }

  /** The command of a single one, if there is such. */
  private @Nullable Command foresee(Item item) {
    return switch (item) {
      case Item.Single single -> {
        Command command = execution.find(single.argv());
        if (command != null) {
          foresee(command, single.argv());
        }
        yield command;
      }
      case Item.LocalRead read -> {
        foresee(read.command(), read.argv());
        yield null;
      }
      case Item.Transaction transaction -> null;
      case Item.Parcel parcel -> null;
    };
  }

  /**
   * Notes what will be asked in a moment, of at most {@link #LOOK_AHEAD} commands, for {@link
   * #lookAhead}: only for speed.
   */
  public void foresee(Command command, byte[][] argv) {
    foresight.note(command, argv);
  }

  /** Looks for the keys of the commands that were foreseen, side by side. */
  public void lookAhead() {
    foresight.look(keyspace);
  }

  /** Slots that come and go. */
  public SlotMoves moves() {
    return moves;
  }

  /** What applied entries bring besides replies. */
  public Effects effects() {
    return effects;
  }

  /** Who looks on from now on. */
  public void observer(MachineObserver observer) {
    execution.observer(observer);
    keyspace.events(observer);
  }

  /** Which key events the cluster wants published, as of the last entry. */
  public KeyEventChoice keyEvents() {
    return state.settings.keyEvents();
  }

  /** Who hears of write calls from now on. */
  void writeCalls(WriteCalls listener) {
    execution.writeCalls(listener);
  }

  /** How many commands of the batch applied last have {@link Reply.Waits} for a reply. */
  public int newWaiters() {
    return newWaiters;
  }

  /** Whether a client waits; its name is of no use on another replica. */
  public boolean isWaiting(Waiter.Name name) {
    return state.waiting.waiters.find(name) != null;
  }

  /**
   * Whether a blocked client's key has changed and the client has not been served yet. Between
   * entries this happens only at feature level 2, from a sweep until the next logged command,
   * eviction or freeze. Ready keys and their order affect later results but are not part of a
   * snapshot, so a replica must not take one meanwhile.
   */
  public boolean hasReadyKeys() {
    return state.waiting.waiters.hasWaiterOnReadyKey();
  }

  // ---------------------------------------------------------------- reads

  /**
   * Answers a read on the state as it stands.
   *
   * @param nowMillis the time to look from, Unix milliseconds; earlier than machine time counts as
   *     machine time
   * @param diceSeed for commands that answer by chance
   * @return the reply; null if the read met a deadline between machine time and now: an {@link
   *     Entry.Advance} to at least {@code nowMillis} must be applied before it is asked once more
   *     with the same now
   */
  public @Nullable Reply read(Command command, byte[][] argv, long nowMillis, long diceSeed) {
    return read(command, argv, Rights.ALL, nowMillis, diceSeed);
  }

  /** The same for a caller whose scripts may not do everything. */
  public @Nullable Reply read(
      Command command, byte[][] argv, Rights caller, long nowMillis, long diceSeed) {
    execution.caller(caller);
    return execution.read(command, argv, nowMillis, diceSeed, reads.limitBytes());
  }

  /** Limits the memory for the reply and the temporary results of each read from now on. */
  public void limitReads(long replyBytes) {
    reads.limit(replyBytes);
  }

  /** The size of the last read's reply, bytes that it shares with the keyspace included. */
  public long lastReadBytes() {
    return execution.lastRead().replyBytes;
  }

  /** The limit on the work of one command, script or transaction, in steps. */
  public long maxSteps() {
    return state.settings.maxSteps();
  }

  /** The work of the last read, in steps of about 10 ns. */
  public long lastReadSteps() {
    return execution.lastRead().steps;
  }

  /**
   * Says whether a client of this replica may read the replies of the entries from now on. If not,
   * large replies are not built, and {@link #apply} returns placeholders for them.
   */
  public void repliesNeeded(boolean needed) {
    execution.repliesNeeded(needed);
  }

  /** Machine time: the largest stamp of all entries applied, Unix milliseconds. */
  public long machineTimeMillis() {
    return state.machineTimeMillis;
  }

  /** The index of the last entry applied or passed, −1 before the first. */
  public long appliedIndex() {
    return state.index;
  }

  /** The term of the last entry applied or passed, −1 before the first. */
  public long appliedTerm() {
    return state.term;
  }

  /** Whether the shard has had its Genesis. */
  public boolean hasBegun() {
    return state.hasBegun();
  }

  /** Whether the shard serves this slot. */
  public boolean owns(int slot) {
    return state.ownership.owns(slot);
  }

  /** The slots that the shard serves, in order, each range under one epoch. */
  public List<Entry.SlotRange> owned() {
    return state.ownership.ranges();
  }

  /** The version of the settings in force. */
  public long settingsVersion() {
    return state.settings.version();
  }

  /** The version of the libraries of functions in force. */
  public long librariesVersion() {
    return state.libraries.version();
  }

  /** How many scripts and functions it keeps. */
  public ScriptCounts scriptCounts() {
    return ScriptCounts.of(state);
  }

  /** The feature level in force. */
  public int featureLevel() {
    return state.featureLevel;
  }

  /**
   * The number of keys, those included whose deadline has passed and which no sweep has reached.
   */
  public long keys() {
    return keyspace.size();
  }

  /** The number of keys with a deadline. */
  public int keysWithDeadline() {
    return keyspace.sizeWithDeadline();
  }

  /** See {@link Keyspace#meanDeadlineMillis}. */
  public long meanDeadlineMillis() {
    return keyspace.meanDeadlineMillis();
  }

  /** How many changes of keys the last snapshot of this replica does not have. */
  public long changesSinceSnapshot() {
    return keyspace.changes() - changesAtSnapshot;
  }

  /** How many keys have expired since this replica began, or {@link #resetCounts}. */
  public long expiredKeys() {
    return keyspace.expired();
  }

  /** How many keys the reads that this replica answered have found, in the same time. */
  public long keyspaceHits() {
    return keyspace.hits();
  }

  /** How many keys they have not found, in the same time. */
  public long keyspaceMisses() {
    return keyspace.misses();
  }

  /** Counts expired and evicted keys, hits and misses from zero. */
  public void resetCounts() {
    keyspace.resetCounts();
  }

  /** The number of keys in a slot. */
  public int keysInSlot(int slot) {
    return slot >= 0 && slot < HashSlot.COUNT ? keyspace.sizeOfSlot(slot) : 0;
  }

  /** Whether any read at this time may be slow, because it has to skip expired hash fields. */
  public boolean mayHideFields(long nowMillis) {
    return keyspace.mayHideFields(Math.max(nowMillis, state.machineTimeMillis));
  }

  /**
   * The earliest deadline of any key, Unix milliseconds, or −1: when the leader's next sweep is
   * due.
   */
  public long firstDeadlineMillis() {
    return keyspace.firstDeadlineMillis();
  }

  /**
   * Up to {@code limit} keys whose deadline is at or before this time, for the leader's {@link
   * Entry.Sweep}.
   */
  public List<byte[]> due(long nowMillis, int limit) {
    List<byte[]> keys = new ArrayList<>();
    keyspace.due(nowMillis, limit, keys::add);
    return keys;
  }

  // ---------------------------------------------------------------- memory

  /** See {@link Keyspace#bytes}. */
  public long bytes() {
    return keyspace.bytes();
  }

  /** The settings on memory, as of the last entry. */
  public MemorySettings memorySettings() {
    return keyspace.usage().settings();
  }

  /** Whether those let any of the keys go. */
  public boolean canEvict() {
    return keyspace.canEvict();
  }

  /**
   * Keys for the leader's {@link Entry.Evict} that take about so many bytes, the least valued
   * first; see {@link Victims}.
   */
  public List<Item.Watched> victims(long bytes, long nowMillis) {
    List<Item.Watched> keys = new ArrayList<>();
    Dice dice = new Dice(Dice.seed(seed, state.index, nowMillis));
    new Victims(keyspace, nowMillis, dice::next)
        .choose(bytes, (key, version) -> keys.add(new Item.Watched(key, version)));
    return keys;
  }

  /** How many keys were evicted since this replica began, or {@link #resetCounts}. */
  public long evictedKeys() {
    return keyspace.evicted();
  }

  /** Whether the next read counts as a use of its keys. */
  public void countUses(boolean on) {
    keyspace.usage().counting(on);
  }

  // ---------------------------------------------------------------- cuts

  /**
   * Goes on with what runs between batches, snapshot and check, for about so many bytes; whether
   * there is more to do. The loop calls it whenever it is idle and between entries, while {@link
   * #hasWork}.
   */
  public boolean step(int byteBudget) {
    return cuts.step(byteBudget);
  }

  /** Whether a snapshot or a check is under way. */
  public boolean hasWork() {
    return cuts.hasWork();
  }

  /**
   * Begins a snapshot of the state as it is now. Its pieces go to the consumer in order, during
   * {@link #step} and {@link #apply}; one at a time. It is exact unless {@link #hasReadyKeys}.
   *
   * @throws IllegalStateException if a snapshot is under way
   */
  public ShardSnapshot beginSnapshot(Consumer<byte[]> pieces) {
    ShardSnapshot snapshot = cuts.beginSnapshot(state, pieces);
    changesAtSnapshot = keyspace.changes();
    return snapshot;
  }

  /** Gives up the snapshot under way, if any. */
  public void endSnapshot() {
    cuts.endSnapshot();
  }

  /**
   * Replaces the whole state by a snapshot. The old state is dropped first, because the heap may
   * not hold both. The new one takes effect only when all of it is read and checked.
   *
   * @throws IOException if the stream fails; the machine is then empty
   * @throws io.flotilla.statemachine.bytes.ByteSource.CorruptException if this is not a whole
   *     snapshot that this release can read; the machine is then empty
   */
  public void restore(InputStream in) throws IOException {
    dropState();
    ShardState fresh = new ShardState();
    new ChunkReader(in, fresh.parcels::restorePiece).read(fresh::restore);
    Keyspace restored = fresh.databases().at(Databases.FIRST);
    fresh.waiting.recoverReadyKeys(restored);
    restored.hide(fresh.moving.slots());
    state = fresh;
    renew();
    changesAtSnapshot = keyspace.changes();
  }

  private void dropState() {
    Keyspace old = keyspace;
    cuts.endCheck();
    cuts.endSnapshot();
    state = new ShardState();
    renew();
    changesAtSnapshot = 0;
    // An aborted snapshot or export still refers to the keyspace until its owner notices.
    old.discard();
  }
}
