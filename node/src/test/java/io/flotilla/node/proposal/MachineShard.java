package io.flotilla.node.proposal;

import io.flotilla.node.proposal.ShardLog.LeaderHint;
import io.flotilla.statemachine.apply.Effects.Effect;
import io.flotilla.statemachine.apply.ServedSlots;
import io.flotilla.statemachine.apply.ShardMachine;
import io.flotilla.statemachine.blocking.Waiter;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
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
 * A shard without a log, for tests of what stands in front of it: the real machine, one entry a
 * request, answered at once, or when the test says so and in the order that it says.
 */
public final class MachineShard implements LocalShard {
  private final GroupId group;
  private final ShardMachine machine;
  private final ShardNews news;
  private final List<Runnable> held = new ArrayList<>();
  private final Map<Waiter.Name, Consumer<Reply>> waiting = new HashMap<>();
  private final IdentityHashMap<Request, Waiter.Name> names = new IdentityHashMap<>();
  private boolean holding;
  private boolean pressed;
  private @Nullable Failure failure;
  private long index;
  private long term = 1;
  private boolean starting;
  private int replicas = 1;
  private @Nullable LeaderHint leader = new LeaderHint(1, new NodeId("a".repeat(40)));
  private long nowMillis = 1_000_000;

  /** An empty shard that owns these slots. */
  public MachineShard(
      GroupId group,
      CommandTable table,
      int firstSlot,
      int lastSlot,
      Subscribers subscribers,
      ClientCaches caches) {
    this.group = group;
    this.machine = new ShardMachine(table, 1, check -> {});
    machine.effects().tell(this::happened);
    this.news = new ShardNews(group, machine, subscribers, caches, this::requestOf);
    machine.observer(news);
    machine.apply(1, 0, new Entry.Raise(nowMillis, FeatureLevel.NEWEST));
    machine.apply(1, ++index, new Entry.Genesis(nowMillis, new SipHash(1, 2)));
    machine.apply(
        1, ++index, new Entry.Own(nowMillis, List.of(new Entry.SlotRange(firstSlot, lastSlot, 1))));
  }

  private @Nullable Request requestOf(Waiter.Name name) {
    return names.keySet().stream()
        .filter(each -> name.equals(names.get(each)))
        .findAny()
        .orElse(null);
  }

  /** The cluster's settings reach the shard. */
  public synchronized void settle(long version, Map<String, String> settings) {
    machine.apply(1, ++index, new Entry.Settle(nowMillis, version, new TreeMap<>(settings)));
  }

  /** From now on requests wait for {@link #release}. */
  public synchronized void hold() {
    holding = true;
  }

  /** Applies an entry that comes from no client of this node. */
  public synchronized Reply[] apply(Entry entry) {
    return machine.apply(1, ++index, entry);
  }

  /** How many requests wait. */
  public synchronized int held() {
    return held.size();
  }

  /** Completes the waiting request at this place of the queue. */
  public void release(int place) {
    Runnable completion;
    synchronized (this) {
      completion = held.remove(place);
    }
    completion.run();
  }

  /** Completes all that wait, and holds nothing from now on. */
  public void releaseAll() {
    synchronized (this) {
      holding = false;
    }
    while (held() > 0) {
      release(0);
    }
  }

  /** From now on every request fails so; null: none does. */
  public synchronized void failWith(@Nullable Failure with) {
    failure = with;
  }

  /** Whether {@link Strand#submit} asks to stop from now on. */
  public synchronized void press(boolean value) {
    pressed = value;
  }

  @Override
  public GroupId group() {
    return group;
  }

  @Override
  public Strand strand(ConnectionLoop loop, ConnectionListener asker) {
    return new Strand() {
      private int open;

      @Override
      public boolean submit(Request request) {
        open++;
        Failure why;
        Reply reply;
        boolean wait;
        boolean stop;
        synchronized (MachineShard.this) {
          why = failure;
          reply = why == null ? answer(request) : null;
          if (reply instanceof Reply.Waits) {
            Waiter.Name name = new Waiter.Name(index, 0);
            names.put(request, name);
            waiting.put(
                name,
                late ->
                    loop.execute(() -> {
                      open--;
                      request.answered(late);
                      asker.settled();
                    }));
            return true;
          }
          machine.effects().release();
          wait = holding;
          stop = pressed;
        }
        Runnable completion =
            () ->
                loop.execute(() -> {
                  open--;
                  if (why != null) {
                    request.failed(why);
                  } else {
                    request.answered(java.util.Objects.requireNonNull(reply));
                  }
                  asker.settled();
                });
        if (wait) {
          synchronized (MachineShard.this) {
            held.add(completion);
          }
        } else {
          completion.run();
        }
        if (stop) {
          loop.schedule(asker::relieved, 20_000_000);
        }
        return !stop;
      }

      @Override
      public void withdraw(Request request) {
        Waiter.Name name;
        synchronized (MachineShard.this) {
          name = names.remove(request);
        }
        if (name != null) {
          MachineShard.this.withdraw(name);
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

  private void happened(Effect effect) {
    switch (effect) {
      case Effect.Served served -> end(served.waiter(), served.reply());
      case Effect.Withdrawn withdrawn -> end(withdrawn.waiter(), withdrawn.reply());
      case Effect.SentAway away -> throw new AssertionError("no slot moves here");
      case Effect.Deferred deferred -> throw new AssertionError("there is no budget here");
      case Effect.Dropped dropped -> throw new AssertionError("there is one term only");
    }
  }

  private void end(Waiter.Name name, Reply reply) {
    Consumer<Reply> client = waiting.remove(name);
    if (client != null) {
      client.accept(reply);
    }
  }

  private synchronized void withdraw(Waiter.Name name) {
    machine.apply(1, ++index, new Entry.Withdraw(nowMillis, name));
    machine.effects().release();
  }

  /** How many clients wait in the machine. */
  public synchronized int waiting() {
    return waiting.size();
  }

  @Override
  public synchronized long waitingBytes() {
    return waiting.size() * 400L;
  }

  /** Who hears of the commands that scripts call. */
  public synchronized void watchScripts(ScriptWatch watch) {
    news.watchScripts(watch);
  }

  private Reply answer(Request request) {
    nowMillis++;
    Item item = request.item();
    request.ranNanos = item instanceof Item.Transaction ? 1000 : 0; // as a real shard times each
    news.begin(place -> request);
    if (item instanceof Item.LocalRead read) {
      machine.countUses(request.usesKeys());
      Reply reply = machine.read(read.command(), read.argv(), read.caller(), nowMillis, index);
      news.answered(request, reply);
      return reply == null ? Reply.error("ERR a deadline lies ahead") : reply;
    }
    BatchId id = new BatchId(new NodeId("a".repeat(40)), 1, index);
    return machine.apply(1, ++index, new Entry.Batch(id, nowMillis, List.of(item)))[0];
  }

  @Override
  public boolean isLeading() {
    return true;
  }

  @Override
  public synchronized long term() {
    return term;
  }

  /** The replica has seen this term, whoever leads in it. */
  public synchronized void term(long value) {
    term = value;
  }

  /** So many replicas have all that was written. */
  public synchronized void replicasHolding(int count) {
    replicas = count;
  }

  @Override
  public synchronized int replicasHolding(long upTo) {
    return replicas;
  }

  @Override
  public synchronized int replicasShowing(long upTo) {
    return replicas;
  }

  /** Whether the replica is still behind after its start. */
  public synchronized void starting(boolean value) {
    starting = value;
  }

  @Override
  public synchronized boolean hasCaughtUp() {
    return !starting;
  }

  @Override
  public void expectReplicaReads() {}

  /** What its machine has counted. */
  public synchronized long keyspaceHits() {
    return machine.keyspaceHits();
  }

  /** The same of misses. */
  public synchronized long keyspaceMisses() {
    return machine.keyspaceMisses();
  }

  /** The machine counts from zero. */
  public synchronized void resetCounts() {
    machine.resetCounts();
  }

  @Override
  public synchronized @Nullable LeaderHint leader() {
    return leader;
  }

  /** From now on the replica takes this one for its leader. */
  public synchronized void leader(@Nullable LeaderHint value) {
    leader = value;
  }

  @Override
  public ServedSlots slots() {
    return ServedSlots.NONE;
  }
}
