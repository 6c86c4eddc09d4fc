package io.flotilla.chaos.workload;

import io.flotilla.chaos.check.Counter;
import io.flotilla.chaos.check.WriteOrder;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/**
 * Pipeline workload: each client pipelines GET and INCRBY on a counter that only it uses, so every
 * reply is known in advance.
 *
 * <p>Linearizability allows the commands of a pipeline to take effect in any order, because they
 * overlap in time. This workload requires the order of the connection: a read sees the writes
 * before it and none after it, even if a node has to forward the pipeline twice.
 *
 * <p>Across shards, a client has several counters, and other clients check the order of its writes.
 */
public final class PipelineWorkload implements CrossShardWorkload {
  /** Starts the description of a reply that contradicts the order of its connection. */
  public static final String WRONG_REPLY = "pipeline: wrong reply";

  /** Starts the description of a read that shows a write without an earlier one. */
  public static final String WRONG_ORDER = "pipeline: writes are out of order";

  private static final int MAX_COMMANDS = 6;

  /** Enough changes of shard for a node to run the pipeline as a transaction. */
  private static final int MAX_COMMANDS_ACROSS_SHARDS = 20;

  private static final int COUNTERS_ACROSS_SHARDS = 6;
  private static final int PIPELINES_PER_KEY = 50;

  /** Across shards, one client in this many only observes the others. */
  private static final int OBSERVER_INTERVAL = 3;

  /** Spreads a pipeline over several entries and runs, which overlap if the nodes are distant. */
  private static final long GAP_NANOS = 3_000_000;

  /** A client's current counters. Other clients only read them. */
  private static final class OwnCounters {
    final List<String> keys;
    final WriteOrder order;
    int pipelines;

    OwnCounters(List<String> keys) {
      this.keys = keys;
      this.order = new WriteOrder(keys.size());
    }
  }

  private final String run;
  private final AtomicInteger keys = new AtomicInteger();

  /** Each increment has its own amount, which identifies it in the log. */
  private final AtomicInteger amounts = new AtomicInteger();

  private final Map<Integer, OwnCounters> counters = new ConcurrentHashMap<>();
  private final Queue<OwnCounters> all = new ConcurrentLinkedQueue<>();
  private final Queue<String> violations = new ConcurrentLinkedQueue<>();
  private final History<List<Counter.Action>, Long> history;
  private boolean spansShards;

  public PipelineWorkload(String run, AtomicInteger processes) {
    this.run = run;
    this.history = new History<>(processes);
  }

  @Override
  public String name() {
    return "pipeline";
  }

  @Override
  public int clients(int nodes) {
    return Math.max(OBSERVER_INTERVAL, 2 * nodes);
  }

  @Override
  public void spanShards() {
    spansShards = true;
  }

  @Override
  public Collection<String> keys() {
    return all.stream().flatMap(own -> own.keys.stream()).toList();
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    if (spansShards && (worker.number() + 1) % OBSERVER_INTERVAL == 0) {
      observe(worker);
      return;
    }
    OwnCounters own = counters.computeIfAbsent(worker.number(), n -> newCounters());
    List<Counter.Action> actions = new ArrayList<>();
    int limit = spansShards ? MAX_COMMANDS_ACROSS_SHARDS : MAX_COMMANDS;
    for (int i = random.nextInt(2, limit + 1); i > 0; i--) {
      int amount = random.nextBoolean() ? 0 : amounts.incrementAndGet();
      actions.add(new Counter.Action(own.keys.get(random.nextInt(own.keys.size())), amount));
    }
    List<String[]> commands = actions.stream().map(PipelineWorkload::command).toList();
    long gapNanos = random.nextBoolean() ? 0 : GAP_NANOS;
    long invokedNanos = System.nanoTime();
    Completion<Long> completion =
        worker.perform(
            history,
            actions,
            () ->
                compare(
                    own,
                    actions,
                    worker.client().pipeline(own.keys.getFirst(), commands, gapNanos)),
            PipelineWorkload::valueOf);
    if (completion instanceof Completion.Info<Long>) {
      own.order.unknownFrom(invokedNanos);
    }
    if (completion instanceof Completion.Info<Long> || ++own.pipelines == PIPELINES_PER_KEY) {
      counters.remove(worker.number());
    }
  }

  private OwnCounters newCounters() {
    OwnCounters own =
        new OwnCounters(
            Stream.generate(() -> run + ":pipeline:" + keys.incrementAndGet())
                .limit(spansShards ? COUNTERS_ACROSS_SHARDS : 1)
                .toList());
    all.add(own);
    return own;
  }

  /** Reads all counters of another client at once. */
  private void observe(ClientWorker worker) {
    List<OwnCounters> current = new ArrayList<>(counters.values());
    if (current.isEmpty()) {
      return;
    }
    OwnCounters other = current.get(worker.random().nextInt(current.size()));
    String[] mget = Stream.concat(Stream.of("MGET"), other.keys.stream()).toArray(String[]::new);
    worker.perform(
        history,
        other.keys.stream().map(key -> new Counter.Action(key, 0)).toList(),
        () -> worker.client().send(mget),
        reply -> {
          List<Long> values =
              RespValue.elements(reply).stream().map(PipelineWorkload::valueOf).toList();
          other.order.observed(values, System.nanoTime());
          return values.getLast();
        });
  }

  private static String[] command(Counter.Action action) {
    return action.add() == 0
        ? new String[] {"GET", action.key()}
        : new String[] {"INCRBY", action.key(), Long.toString(action.add())};
  }

  /**
   * Compares the replies with the counter and advances it. Returns the last completion, or an
   * indeterminate one if the counter's value is no longer known.
   */
  private Completion<RespValue> compare(
      OwnCounters own, List<Counter.Action> actions, List<Completion<RespValue>> completions) {
    for (int i = 0; i < actions.size(); i++) {
      if (completions.get(i) instanceof Completion.Info<RespValue> info) {
        return info;
      }
      if (completions.get(i) instanceof Completion.Ok<RespValue> ok) {
        long expected = own.order.add(own.keys.indexOf(actions.get(i).key()), actions.get(i).add());
        if (ok.result() instanceof RespValue.Failure || valueOf(ok.result()) != expected) {
          violations.add(
              "%s to %s: expected %d from command %d, got %s"
                      .formatted(
                          WRONG_REPLY, command(actions.get(i))[0], expected, i + 1, completions)
                  + " for "
                  + actions);
          return new Completion.Info<>(WRONG_REPLY);
        }
      }
    }
    return completions.getLast();
  }

  private static long valueOf(RespValue reply) {
    return switch (reply) {
      case RespValue.Null absent -> 0;
      case RespValue.Number number -> number.value();
      default -> Long.parseLong(RespValue.text(reply));
    };
  }

  @Override
  public List<String> check() {
    List<String> found = new ArrayList<>(violations);
    for (OwnCounters own : all) {
      own.order
          .violations()
          .forEach(read -> found.add(WRONG_ORDER + ": " + own.keys + " were " + read));
    }
    return found;
  }

  @Override
  public List<Operation<List<Counter.Action>, Long>> operations() {
    return history.operations();
  }
}
