package io.flotilla.node.shard;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.shard.hooks.ClientTrackingListener;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.ConnectionLoop;
import io.flotilla.node.shard.hooks.PubSubListener;
import io.flotilla.node.shard.hooks.ScriptCallListener;
import io.flotilla.statemachine.apply.BlockedClientEffects.Effect;
import io.flotilla.statemachine.apply.ReplyRecorder;
import io.flotilla.statemachine.apply.ServedSlots;
import io.flotilla.statemachine.apply.ShardStateMachine;
import io.flotilla.statemachine.apply.UnloggedRead;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryBudget;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.log.SubscriberCounts;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A shard without a log, for testing the layers above it. Uses the real state machine with one
 * entry per request, and completes requests either immediately or when and in the order that the
 * test releases them.
 */
public final class InMemoryShard implements LocalShard {
  private static final int ENTRY_BYTES = 1 << 20;

  private final GroupId group;
  private final ShardStateMachine machine;
  private final ShardEventPublisher events;
  private final List<Runnable> held = new ArrayList<>();
  private final Map<Waiter.Name, Consumer<Reply>> blocked = new HashMap<>();
  private final IdentityHashMap<Request, Waiter.Name> names = new IdentityHashMap<>();
  private boolean holding;
  private boolean backpressure;
  private @Nullable Failure failure;
  private EntryBudget budget = EntryBudget.UNLIMITED;
  private long index;
  private long term = 1;
  private boolean starting;
  private int replicas = 1;
  private @Nullable LeaderHint leader = new LeaderHint(1, new NodeId("a".repeat(40)));
  private long nowMillis = 1_000_000;

  /** An empty shard that owns these slots. */
  public InMemoryShard(
      GroupId group,
      CommandTable table,
      int firstSlot,
      int lastSlot,
      PubSubListener subscribers,
      ClientTrackingListener caches) {
    this.group = group;
    this.machine = new ShardStateMachine(table, 1, check -> {});
    machine.effects().setListener(this::onEffect);
    this.events = new ShardEventPublisher(group, machine, subscribers, caches, this::requestOf);
    machine.observer(events);
    machine.apply(1, 0, new LogEntry.Raise(nowMillis, FeatureLevel.NEWEST));
    machine.apply(1, ++index, new LogEntry.Genesis(nowMillis, new SipHash(1, 2)));
    machine.apply(
        1,
        ++index,
        new LogEntry.Own(nowMillis, List.of(new LogEntry.SlotRange(firstSlot, lastSlot, 1))));
  }

  private @Nullable Request requestOf(Waiter.Name name) {
    return names.keySet().stream()
        .filter(each -> name.equals(names.get(each)))
        .findAny()
        .orElse(null);
  }

  /** Sets the budget of each later write. */
  public synchronized void budget(EntryBudget value) {
    budget = value;
  }

  /** Applies the cluster's settings to the shard. */
  public synchronized void applySettings(long version, Map<String, String> settings) {
    machine.apply(1, ++index, new LogEntry.Settle(nowMillis, version, new TreeMap<>(settings)));
  }

  /** Sets the time, which advances by a millisecond with each request. */
  public synchronized void clock(long millis) {
    nowMillis = millis;
  }

  /** From now on requests wait for {@link #release}. */
  public synchronized void hold() {
    holding = true;
  }

  /** Applies an entry that did not come from a client of this node. */
  public synchronized Reply[] apply(LogEntry entry) {
    return machine.apply(1, ++index, entry);
  }

  /** The number of held requests. */
  public synchronized int held() {
    return held.size();
  }

  /** Completes the held request at this queue position. */
  public void release(int position) {
    Runnable completion;
    synchronized (this) {
      completion = held.remove(position);
    }
    completion.run();
  }

  /** Completes all held requests and stops holding. */
  public void releaseAll() {
    synchronized (this) {
      holding = false;
    }
    while (held() > 0) {
      release(0);
    }
  }

  /** Fails every later request with this failure; null turns that off. */
  public synchronized void failWith(@Nullable Failure with) {
    failure = with;
  }

  /** Sets whether {@link Strand#submit} signals backpressure. */
  public synchronized void setBackpressure(boolean value) {
    backpressure = value;
  }

  @Override
  public GroupId group() {
    return group;
  }

  @Override
  public Strand strand(ConnectionLoop loop, ConnectionListener listener) {
    return new Strand() {
      private int open;

      @Override
      public boolean submit(Request request) {
        open++;
        Failure cause;
        Reply reply;
        boolean wait;
        boolean stop;
        synchronized (InMemoryShard.this) {
          cause = failure;
          reply = cause == null ? execute(request) : null;
          if (reply instanceof Reply.Waits) {
            Waiter.Name name = new Waiter.Name(index, 0);
            names.put(request, name);
            blocked.put(
                name,
                late ->
                    loop.execute(() -> {
                      open--;
                      request.onReply(late);
                      listener.onRequestsCompleted();
                    }));
            return true;
          }
          machine.effects().release();
          wait = holding;
          stop = backpressure;
        }
        Runnable completion =
            () ->
                loop.execute(() -> {
                  open--;
                  if (cause != null) {
                    request.failed(cause);
                  } else {
                    request.onReply(java.util.Objects.requireNonNull(reply));
                  }
                  listener.onRequestsCompleted();
                });
        if (wait) {
          synchronized (InMemoryShard.this) {
            held.add(completion);
          }
        } else {
          completion.run();
        }
        if (stop) {
          loop.schedule(listener::onBackpressureReleased, 20_000_000);
        }
        return !stop;
      }

      @Override
      public void withdraw(Request request) {
        Waiter.Name name;
        synchronized (InMemoryShard.this) {
          name = names.remove(request);
        }
        if (name != null) {
          InMemoryShard.this.withdraw(name);
        }
      }

      @Override
      public long lastIndex() {
        return index;
      }

      @Override
      public boolean isIdle() {
        return open == 0;
      }
    };
  }

  private void onEffect(Effect effect) {
    switch (effect) {
      case Effect.Served served -> end(served.waiter(), served.reply());
      case Effect.Withdrawn withdrawn -> end(withdrawn.waiter(), withdrawn.reply());
      case Effect.Redirected away -> throw new AssertionError("this shard does not migrate slots");
      case Effect.Deferred deferred -> throw new AssertionError("this shard has no budget");
      case Effect.Dropped dropped -> throw new AssertionError("this shard has only one term");
    }
  }

  private void end(Waiter.Name name, Reply reply) {
    Consumer<Reply> client = blocked.remove(name);
    if (client != null) {
      client.accept(reply);
    }
  }

  private synchronized void withdraw(Waiter.Name name) {
    machine.apply(1, ++index, new LogEntry.Withdraw(nowMillis, name));
    machine.effects().release();
  }

  /** The number of clients blocked in the state machine. */
  public synchronized int blocked() {
    return blocked.size();
  }

  @Override
  public synchronized long blockedBytes() {
    return blocked.size() * 400L;
  }

  /** Sets the listener for commands called by scripts. */
  public synchronized void setScriptCallListener(ScriptCallListener listener) {
    events.setScriptCallListener(listener);
  }

  private Reply execute(Request request) {
    nowMillis++;
    BatchItem item = request.item();
    request.executionNanos =
        item instanceof BatchItem.Transaction ? 1000 : 0; // a real shard times every transaction
    events.begin(position -> request);
    if (request.lacksSlots(machine.moves().served())) {
      return Request.SLOTS_MOVED;
    }
    if (item instanceof BatchItem.LocalRead read) {
      UnloggedRead context = new UnloggedRead().caller(read.caller()).usesKeys(request.usesKeys());
      Reply reply = machine.read(context, read.command(), read.argv(), nowMillis, index);
      events.onReadFinished(request, reply);
      return reply == null
          ? Reply.error("ERR a deadline lies ahead")
          : request.stamped(reply, machine);
    }
    Reply reply = applyLogged(item, request.usesKeys(), /* isRetry= */ false);
    return reply instanceof Reply.Deferred
        ? applyLogged(item, request.usesKeys(), /* isRetry= */ true)
        : reply;
  }

  /** Like a leader, it lists as many subscribers as fit when it retries a script. */
  private Reply applyLogged(BatchItem item, boolean usesKeys, boolean isRetry) {
    BatchId id = new BatchId(new NodeId("a".repeat(40)), 1, index);
    SubscriberCounts counts =
        events.subscriberCounter.hasSubscribers()
            ? events.subscriberCounter.count(List.of(item), ENTRY_BYTES, isRetry)
            : SubscriberCounts.NONE;
    ReplyRecorder recorder =
        machine.recorder(EntryBudget.UNLIMITED, nowMillis * 1000, Long.MAX_VALUE);
    if (isRetry) {
      recorder.addRetry(item, true, usesKeys);
    } else {
      recorder.add(item, true, usesKeys);
    }
    LogEntry entry =
        new LogEntry.Batch(id, nowMillis, List.of(item), budget, counts).with(recorder.recorded());
    return machine.apply(1, ++index, entry)[0];
  }

  @Override
  public boolean isLeading() {
    return true;
  }

  @Override
  public synchronized long term() {
    return term;
  }

  /** Sets the replica's term, independently of the leader. */
  public synchronized void term(long value) {
    term = value;
  }

  /** Sets the number of replicas that have all writes. */
  public synchronized void replicasHolding(int count) {
    replicas = count;
  }

  @Override
  public synchronized int replicasPersisted(long upTo) {
    return replicas;
  }

  @Override
  public synchronized int replicasApplied(long upTo) {
    return replicas;
  }

  /** Sets whether the replica is still catching up after startup. */
  public synchronized void starting(boolean value) {
    starting = value;
  }

  @Override
  public synchronized boolean hasCaughtUp() {
    return !starting;
  }

  @Override
  public void expectReplicaReads() {}

  /** The state machine's keyspace hit count. */
  public synchronized long keyspaceHits() {
    return machine.stats().keyspaceHits();
  }

  /** The state machine's keyspace miss count. */
  public synchronized long keyspaceMisses() {
    return machine.stats().keyspaceMisses();
  }

  /** Resets the state machine's counters. */
  public synchronized void resetCounts() {
    machine.resetCounts();
  }

  @Override
  public synchronized @Nullable LeaderHint leader() {
    return leader;
  }

  /** Sets the replica's leader hint. */
  public synchronized void leader(@Nullable LeaderHint value) {
    leader = value;
  }

  @Override
  public ServedSlots slots() {
    return ServedSlots.NONE;
  }
}
