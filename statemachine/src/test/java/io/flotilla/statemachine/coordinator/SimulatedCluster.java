package io.flotilla.statemachine.coordinator;

import static java.util.Objects.requireNonNull;

import io.flotilla.proto.log.MoveStep;
import io.flotilla.statemachine.acl.Permissions;
import io.flotilla.statemachine.apply.KeyCopy;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.SlotExport;
import io.flotilla.statemachine.apply.Workspace;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.DatabaseKey;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.Dependencies;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transactions.OpenTransaction;
import io.flotilla.statemachine.transactions.StepCodec;
import io.flotilla.statemachine.transactions.TransactionId;
import io.flotilla.statemachine.transactions.TransactionStep;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Three shards and the coordinators of their clients. Each coordinator has a thread, but only one
 * thread runs at a time, and only when the test delivers the last message that it waits for.
 */
public final class SimulatedCluster implements Placement, AutoCloseable {
  /** What happens to a message. */
  enum Fate {
    DELIVERED,
    /** It is delivered, and a copy arrives later. */
    DOUBLED,
    /** It is delivered, but its reply is lost. */
    REPLY_LOST,
    /** Its sender gives up, and it arrives later. */
    LATE,
    /** It is rejected before the log. */
    REJECTED
  }

  /** A request on its way to a shard. Its callback is null once its sender no longer waits. */
  static final class Message {
    final SimulatedClient from;
    final Shards.Request request;
    final BatchItem.@Nullable Forwarded item;
    @Nullable Consumer<Shards.Response> callback;

    Message(
        SimulatedClient from,
        Shards.Request request,
        BatchItem.@Nullable Forwarded item,
        Consumer<Shards.Response> callback) {
      this.from = from;
      this.request = request;
      this.item = item;
      this.callback = callback;
    }

    TransactionStep.Kind kind() {
      return request.logged() != null ? request.logged().kind() : TransactionStep.Kind.EVALUATE;
    }
  }

  final List<SimulatedShard> members = new ArrayList<>();
  final List<Message> inFlight = new ArrayList<>();
  final List<SimulatedClient> clients = new ArrayList<>();
  final Deque<Workspace> workspaces = new ArrayDeque<>();

  final Map<ShardId, Long> knownVersions = new TreeMap<>();

  /** The shards that resolvers take as removed. */
  final Set<ShardId> removed = new TreeSet<>();

  /** The kinds of all steps that were sent, in order. */
  final List<TransactionStep.Kind> sent = new ArrayList<>();

  /** Called when a DECIDE commits a client's attempt. */
  Consumer<SimulatedClient> onCommit = client -> {};

  /** Stands for the replicas on the coordinators' node. */
  BiFunction<SimulatedShard, DatabaseKey, @Nullable KeyCopy> replicas =
      (shard, key) -> shard.leader.transactions().copy(key);

  /** See {@link Shards#smallValueBytes}; null for its default. */
  public @Nullable Long smallValueBytes;

  long counter;

  /** The time of the coordinators, whose deadlines all count from 0. */
  long elapsedMillis;

  long waitingMemoryBytes = Long.MAX_VALUE;
  int featureLevel;
  long smallMemoryBytes = 1 << 20;
  long maxCommandBytes = 64 << 20;
  boolean separatesSlots;
  boolean allowsUndeclaredKeys;

  private final SimulatedShard[] owners = new SimulatedShard[HashSlot.COUNT];
  private final Set<TransactionId> committed = new TreeSet<>();
  private long moves;

  /** Creates the shards, with a third of the slots each. */
  public SimulatedCluster() {
    this(FeatureLevel.NEWEST);
  }

  SimulatedCluster(int featureLevel) {
    this.featureLevel = featureLevel;
    for (int i = 0; i < 3; i++) {
      int first = i * HashSlot.COUNT / 3;
      int end = (i + 1) * HashSlot.COUNT / 3;
      members.add(new SimulatedShard(i, first, end - 1, featureLevel));
      Arrays.fill(owners, first, end, members.getLast());
    }
  }

  /** The shards, in the order of their IDs. */
  public List<SimulatedShard> members() {
    return members;
  }

  @Override
  public ShardId owner(int slot) {
    return owners[slot].id;
  }

  @Override
  public List<ShardId> shards() {
    return members.stream().map(each -> each.id).toList();
  }

  @Override
  public List<ShardId> allShards() {
    return shards().stream().filter(each -> !removed.contains(each)).toList();
  }

  @Override
  public int featureLevel() {
    return featureLevel;
  }

  @Override
  public int assignedSlots() {
    return HashSlot.COUNT;
  }

  @Override
  public boolean separatesSlots() {
    return separatesSlots;
  }

  @Override
  public boolean allowsUndeclaredKeys() {
    return allowsUndeclaredKeys;
  }

  SimulatedShard shard(ShardId id) {
    return members.get(id.hex().charAt(0) - '0');
  }

  SimulatedShard ownerOf(String key) {
    return owners[HashSlot.of(Ascii.bytes(key))];
  }

  // ---------------------------------------------------------------- clients

  SimulatedClient start(
      CoordinatedRequest.Kind kind, List<ShardId> watchShards, BatchItem... items) {
    CoordinatedRequest request =
        new CoordinatedRequest(
            kind,
            Stream.of(items)
                .map(item -> new CoordinatedRequest.Item(Scope.plain(0, true), item))
                .toList(),
            watchShards,
            (database, eventClass, event, key) -> {});
    return new SimulatedClient(this)
        .start(client -> client.outcome = Coordinator.run(SimulatedShard.TABLE, client, request));
  }

  SimulatedClient start(String line) {
    return start(
        CoordinatedRequest.Kind.ORDINARY,
        List.of(),
        new BatchItem.Single(Notation.arguments(line)));
  }

  /** Runs a request through the coordinator, without faults. */
  public Reply run(BatchItem item) {
    SimulatedClient client = start(CoordinatedRequest.Kind.ORDINARY, List.of(), item);
    deliverAll();
    return client.reply();
  }

  /** Runs a request as a plain port does: on one shard, unless it turns out to need more. */
  public Reply route(BatchItem item) {
    if (Routing.needsCoordinator(SimulatedShard.TABLE, this, 0, item)) {
      return run(item);
    }
    Footprint footprint = new Footprint();
    footprint.add(SimulatedShard.TABLE, 0, item);
    SimulatedShard shard =
        owners[footprint.keys.isEmpty() ? 0 : footprint.keys.getFirst().owningSlot()];
    Reply reply = shard.run(0, item);
    if (reply != Reply.NoReply.NEEDS_COORDINATOR) {
      return reply;
    }
    SimulatedClient client = start(CoordinatedRequest.Kind.REDIRECTED, List.of(), item);
    deliverAll();
    reply =
        client.outcome instanceof Coordinator.Outcome.Declined
            ? shard.runAfterCoordinator(item)
            : client.reply();
    return reply == Reply.NoReply.NEEDS_COORDINATOR ? run(item) : reply;
  }

  /** Advances the clocks of all shards. */
  void advance(long millis) {
    members.forEach(each -> each.nowMillis += millis);
  }

  /** Starts a resolver for each transaction that is open on a shard. */
  void resolve(SimulatedShard shard) {
    for (OpenTransaction open : shard.leader.transactions().open()) {
      new SimulatedClient(this)
          .start(client -> Resolver.resolve(client, shard.id, open, removed::contains));
    }
  }

  boolean hasOpenTransactions() {
    return members.stream().anyMatch(each -> each.leader.transactions().hasOpen());
  }

  // ---------------------------------------------------------------- messages

  void send(SimulatedClient from, Shards.Request request, Consumer<Shards.Response> callback) {
    TransactionStep logged = request.logged();
    SimulatedShard to = shard(request.shard());
    BatchItem.Forwarded item =
        logged == null
            ? null
            : to.numbered(
                0, new BatchItem.Single(StepCodec.encode(logged), to.overLimit, Permissions.ALL));
    inFlight.add(new Message(from, request, item, callback));
    sent.add(inFlight.getLast().kind());
  }

  /** Delivers messages in order until none is left that can be. */
  void deliverAll() {
    deliverUnless(message -> false);
  }

  /** The same, but holds back the matching messages. */
  void deliverUnless(Predicate<Message> held) {
    for (int i = 0; i < inFlight.size(); ) {
      i = !held.test(inFlight.get(i)) && deliver(inFlight.get(i), Fate.DELIVERED) ? 0 : i + 1;
    }
  }

  /** Returns false if the message waits for a lock, and so stays in flight. */
  boolean deliver(Message message, Fate fate) {
    Consumer<Shards.Response> callback = message.callback;
    Shards.Response response =
        switch (fate) {
          case REJECTED -> new Shards.Response(List.of(), Shards.Failure.UNAVAILABLE);
          case LATE -> lost();
          case DELIVERED, DOUBLED, REPLY_LOST -> apply(message);
        };
    if (response == null) {
      return false;
    }
    message.callback = null;
    if (fate != Fate.LATE && fate != Fate.DOUBLED) {
      inFlight.remove(message);
    }
    if (callback != null && !response.replies().contains(new Reply.Waits())) {
      callback.accept(fate == Fate.REPLY_LOST ? lost() : response);
    } else if (callback != null) {
      SimulatedShard shard = shard(message.request.shard());
      shard.waiters.put(shard.lastWaiter(), () -> woken.add(() -> callback.accept(lost())));
    }
    wake();
    return true;
  }

  private final Deque<Runnable> woken = new ArrayDeque<>();

  /** Resumes the clients whose waits have ended. */
  void wake() {
    while (!woken.isEmpty()) {
      woken.remove().run();
    }
  }

  private static Shards.Response lost() {
    return new Shards.Response(List.of(), Shards.Failure.UNKNOWN);
  }

  private Shards.@Nullable Response apply(Message message) {
    SimulatedShard shard = shard(message.request.shard());
    TransactionStep.Evaluate evaluation = message.request.evaluation();
    byte[][] argv = evaluation == null ? null : StepCodec.encode(evaluation);
    List<Reply> replies =
        List.of(
            message.item == null
                ? new Reply[] {shard.read(StepCodec.UNLOGGED, requireNonNull(argv))}
                : shard.batch(
                    argv == null
                        ? List.of(message.item)
                        : List.of(
                            message.item, new BatchItem.LocalRead(StepCodec.UNLOGGED, argv))));
    if (replies.contains(Reply.DEFERRED)) {
      return null;
    }
    if (message.request.logged() instanceof TransactionStep.Decide decide
        && replies.contains(Reply.OK)
        && committed.add(decide.id())) {
      onCommit.accept(message.from);
    }
    return replies.getFirst() instanceof Reply.Forwarding
        ? lost()
        : new Shards.Response(
            replies, null, message.item == null ? 0 : shard.leader.appliedIndex());
  }

  // ---------------------------------------------------------------- slot moves

  /** Starts moving a key's slot. The task returns false while the slot cannot be frozen. */
  BooleanSupplier beginMove(String key, SimulatedShard to) {
    return beginMove(HashSlot.of(Ascii.bytes(key)), to);
  }

  BooleanSupplier beginMove(int slot, SimulatedShard to) {
    SlotSet slots = SlotSet.of(IntStream.of(slot));
    SimulatedShard from = owners[slot];
    long number = ++moves;
    SlotExport export = from.leader.moves().beginExport(number, slots);
    ShardStateMachine exporter = from.leader;
    separatesSlots = true;
    to.apply(new LogEntry.Move(to.nowMillis, export.openStep()));
    return () -> {
      MoveStep.Builder step = MoveStep.newBuilder().setNumber(number);
      from.apply(
          new LogEntry.Move(
              from.nowMillis,
              step.setFreeze(MoveStep.Freeze.newBuilder().addAllSlots(EntryCodec.ranges(slots)))
                  .build()));
      if (from.leader.owns(slot)) {
        return false;
      }
      long epoch = exporter.equals(from.leader) && copy(export, to, number) ? number + 1 : 0;
      exporter.moves().endExport();
      finish(to, number, epoch, from);
      finish(from, number, epoch, to);
      owners[slot] = epoch == 0 ? from : to;
      separatesSlots = false;
      wake();
      return true;
    };
  }

  private static void finish(SimulatedShard shard, long number, long epoch, SimulatedShard other) {
    MoveStep.Finish.Builder finish = MoveStep.Finish.newBuilder().setEpoch(epoch);
    if (epoch != 0) {
      finish.addAllAfter(
          Dependencies.on(other.id, other.leader.moves().status(number).getIndex()).toProto());
    }
    shard.apply(
        new LogEntry.Move(
            shard.nowMillis, MoveStep.newBuilder().setNumber(number).setFinish(finish).build()));
  }

  private static boolean copy(SlotExport export, SimulatedShard to, long number) {
    try {
      while (to.leader.moves().status(number).getTakesPart()
          && !to.leader.moves().status(number).getSealed()) {
        to.apply(new LogEntry.Move(to.nowMillis, export.next(1 << 20)));
      }
      return to.leader.moves().status(number).getSealed();
    } catch (SlotExport.ExportFailedException failed) {
      return false;
    }
  }

  /** Ends the threads of the clients that still wait. */
  @Override
  public void close() {
    List.copyOf(clients).forEach(SimulatedClient::kill);
  }
}
