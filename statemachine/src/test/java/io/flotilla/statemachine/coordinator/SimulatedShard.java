package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.changes.EntryChanges;
import io.flotilla.statemachine.apply.BlockedClientEffects;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.StateMachineObserver;
import io.flotilla.statemachine.apply.UnloggedRead;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.changes.ChangeRecorder;
import io.flotilla.statemachine.command.Command;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.NotificationClass;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A shard of two replicas whose log commits at once. The follower applies what the log encodes. */
public final class SimulatedShard {
  static final CommandTable TABLE = new CommandTable(CommandGroups.ALL);
  static final SipHash HASH = new SipHash(1, 2);
  static final long SEED = 7;
  private static final NodeId NODE = new NodeId("ab".repeat(20));

  final ShardId id;

  /** The keyspace events and messages so far, as "event key". */
  public final List<String> events = new ArrayList<>();

  /** The clients that are blocked, and what to run when their wait ends. */
  final Map<Waiter.Name, Runnable> waiters = new TreeMap<>();

  final long sender;
  ShardStateMachine leader;
  long nowMillis = 1_700_000_000_000L;
  EntryBudget budget = EntryBudget.UNLIMITED;
  Consumer<SimulatedArchive.Logged> onLogged = entry -> {};

  /**
   * Receives the follower's change records. The leader derives none, so digests show any effect.
   */
  @Nullable Consumer<EntryChanges> onChanges;

  /** Whether the leader marks steps as over its memory limit. */
  boolean overLimit;

  private final List<String> digests = new ArrayList<>();
  private ShardStateMachine follower;
  private final boolean isSplit;
  private long term = 1;
  private long index;
  private long number;

  SimulatedShard(int shardNumber, int firstSlot, int lastSlot, int featureLevel) {
    id = new ShardId(Integer.toString(shardNumber).repeat(40));
    isSplit = lastSlot - firstSlot + 1 < HashSlot.COUNT;
    leader = newReplica();
    follower = newReplica();
    observeLeader();
    apply(new LogEntry.Genesis(nowMillis, HASH));
    apply(new LogEntry.Raise(nowMillis, featureLevel));
    apply(new LogEntry.Own(nowMillis, List.of(new LogEntry.SlotRange(firstSlot, lastSlot, 1))));
    apply(new LogEntry.OpenSender(nowMillis, NODE, 1));
    sender = index;
  }

  /** A shard that owns all slots, for use as a reference model. */
  public static SimulatedShard standalone() {
    return new SimulatedShard(9, 0, HashSlot.COUNT - 1, FeatureLevel.NEWEST);
  }

  private ShardStateMachine newReplica() {
    return new ShardStateMachine(TABLE, SEED, check -> digests.add(check.digest()));
  }

  private void observeLeader() {
    follower.observer(StateMachineObserver.NONE);
    follower.effects().setListener(effect -> {});
    leader.observer(
        new StateMachineObserver() {
          private int firstOfItem;

          @Override
          public void itemStarted(int position) {
            firstOfItem = events.size();
          }

          @Override
          public void itemEnded(int position, Reply reply) {
            firstOfItem = Integer.MAX_VALUE;
          }

          @Override
          public void undone() {
            events.subList(Math.min(firstOfItem, events.size()), events.size()).clear();
          }

          @Override
          public void onEvent(
              int database, NotificationClass eventClass, String event, byte[] key) {
            events.add(event + " " + Ascii.text(key));
          }

          @Override
          public void published(byte[] channel, byte[] text, boolean inShard) {
            events.add("message " + Ascii.text(text));
          }
        });
    leader
        .effects()
        .setListener(effect -> {
          if (effect instanceof BlockedClientEffects.Effect.Served served
              && waiters.containsKey(served.waiter())) {
            waiters.remove(served.waiter()).run();
          }
        });
  }

  /** Applies an entry on both replicas, and returns the leader's replies. */
  public Reply[] apply(LogEntry entry) {
    index++;
    LogEntry logged = EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry)));
    onLogged.accept(new SimulatedArchive.Logged(this, term, index, logged));
    if (onChanges == null) {
      follower.apply(term, index, logged);
    } else {
      follower.changes().start(Long.MAX_VALUE);
      follower.apply(term, index, logged);
      switch (follower.changes().finish(index)) {
        case ChangeRecorder.Result.Recorded recorded -> onChanges.accept(recorded.changes());
        case ChangeRecorder.Result.Lost lost -> throw new AssertionError(lost.cause());
      }
    }
    follower.effects().release();
    Reply[] replies = leader.apply(term, index, entry);
    leader.effects().release();
    return replies;
  }

  /** Gives an item the next number of the simulation's only sender. */
  BatchItem.Forwarded numbered(int database, BatchItem item) {
    return numbered(database, item, 0);
  }

  /** The same for a sender that limits the size of the reply. */
  BatchItem.Forwarded numbered(int database, BatchItem item, long maxReplyBytes) {
    return new BatchItem.Forwarded(
        sender, ++number, 1, false, 0, Scope.plain(database, isSplit), item, maxReplyBytes, 0);
  }

  Reply[] batch(List<BatchItem> items) {
    return apply(new LogEntry.Batch(new BatchId(NODE, 1, index), nowMillis, items, budget));
  }

  /** The name of a client that the last entry's first item has blocked. */
  Waiter.Name lastWaiter() {
    return new Waiter.Name(index, 0);
  }

  /** Runs a command or a transaction as one ordinary item. */
  public Reply run(int database, BatchItem item) {
    return batch(List.of(numbered(database, item)))[0];
  }

  /** The same for an item that its coordinator has declined. */
  Reply runAfterCoordinator(BatchItem item) {
    Scope scope = Scope.plain(0, isSplit);
    return batch(
        List.of(new BatchItem.Forwarded(sender, ++number, 1, false, 0, scope, item, 0, 0, true)))[
        0];
  }

  Reply run(String line) {
    return run(0, new BatchItem.Single(Notation.arguments(line)));
  }

  /** Runs a read between entries. */
  Reply read(String line) {
    byte[][] argv = Notation.arguments(line);
    return read(requireNonNull(TABLE.find(argv)), argv);
  }

  Reply read(Command command, byte[][] argv) {
    return read(0, command, argv);
  }

  Reply read(int database, Command command, byte[][] argv) {
    Reply reply =
        leader.read(
            new UnloggedRead().scope(Scope.plain(database, isSplit)), command, argv, nowMillis, 0);
    if (reply == null) {
      apply(new LogEntry.Advance(nowMillis));
      return read(database, command, argv);
    }
    return reply;
  }

  void sweep(String... keys) {
    apply(
        new LogEntry.Sweep(
            nowMillis, Stream.of(keys).map(key -> new DatabaseKey(Ascii.bytes(key))).toList()));
  }

  /** Makes the follower the leader of a new term. */
  void failOver() {
    ShardStateMachine former = leader;
    leader = follower;
    follower = former;
    term++;
    observeLeader();
    apply(new LogEntry.Advance(nowMillis));
  }

  /** Replaces the follower with one that installs the leader's snapshot. */
  void rebuildFollower() {
    finishScans(follower);
    follower = newReplica();
    try {
      follower.restore(new ByteArrayInputStream(snapshot(leader)));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    observeLeader();
  }

  static byte[] snapshot(ShardStateMachine replica) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    replica.beginSnapshot(bytes::writeBytes);
    finishScans(replica);
    return bytes.toByteArray();
  }

  void assertReplicasAgree() {
    beginCheck();
    endCheck();
  }

  /** The follower completes its digest at once, and the leader while further entries apply. */
  void beginCheck() {
    apply(new LogEntry.Check(nowMillis, index));
    finishScans(follower);
  }

  void endCheck() {
    finishScans(leader);
    finishScans(follower);
    assertThat(digests.removeLast()).as("digests of shard %s", id).isEqualTo(digests.removeLast());
  }

  private static void finishScans(ShardStateMachine replica) {
    while (replica.hasWork()) {
      replica.step(1 << 20);
    }
  }
}
