package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.number;

import io.flotilla.chaos.check.ListAppend;
import io.flotilla.chaos.check.Transaction;
import io.flotilla.chaos.check.Transaction.Result;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/**
 * List-append workload: transactions of RPUSH and LRANGE on a group of lists, checked for strict
 * serializability.
 *
 * <p>As in Jepsen's Redis-Raft test, a transaction has one to four steps and uses MULTI and EXEC if
 * it has more than one, and a list is retired after about a hundred appends. The lists of a group
 * share a hash tag unless any keys are allowed; the groups are spread over several shards. Across
 * shards, a transaction may also be a script, or read under WATCH before it appends.
 */
public final class ListAppendWorkload implements CrossShardWorkload {
  /** Runs one step per key: a read if its argument is empty, and otherwise an append. */
  private static final String SCRIPT =
      """
      local replies = {}
      for i, key in ipairs(KEYS) do
        if ARGV[i] == '' then
          replies[i] = redis.call('LRANGE', key, 0, -1)
        else
          replies[i] = redis.call('RPUSH', key, ARGV[i])
        end
      end
      return replies
      """;

  private static final int GROUPS = 4;
  private static final int LISTS_PER_GROUP = 3;
  private static final int APPENDS_PER_LIST = 100;
  private static final int MAX_STEPS = 4;

  private final String run;
  private final History<Transaction, Result> history;
  private final AtomicLong values = new AtomicLong();
  private final Map<String, AtomicInteger> appends = new ConcurrentHashMap<>();
  private final Map<String, AtomicInteger> generations = new ConcurrentHashMap<>();
  private final Set<String> used = ConcurrentHashMap.newKeySet();
  private boolean anyKeys;
  private boolean spansShards;

  public ListAppendWorkload(String run, AtomicInteger processes) {
    this.run = run;
    this.history = new History<>(processes);
  }

  @Override
  public String name() {
    return "append";
  }

  @Override
  public int clients(int nodes) {
    return 4;
  }

  @Override
  public void allowAnyKeys() {
    anyKeys = true;
  }

  @Override
  public void spanShards() {
    anyKeys = true;
    spansShards = true;
  }

  @Override
  public Collection<String> keys() {
    return used;
  }

  private String group(Random random) {
    String name = run + ":append:" + random.nextInt(GROUPS);
    return anyKeys ? name : "{" + name + "}";
  }

  /** Returns the key of the current generation of this list. */
  private String current(String baseKey) {
    String key =
        baseKey + ":" + generations.computeIfAbsent(baseKey, p -> new AtomicInteger()).get();
    used.add(key);
    return key;
  }

  private void appended(String baseKey) {
    int count = appends.computeIfAbsent(baseKey, p -> new AtomicInteger()).incrementAndGet();
    if (count % APPENDS_PER_LIST == 0) {
      generations.computeIfAbsent(baseKey, p -> new AtomicInteger()).incrementAndGet();
    }
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    String group = group(random);
    boolean readOnly = worker.isReadOnly();
    List<Transaction.Step> steps = new ArrayList<>();
    for (int i = random.nextInt(MAX_STEPS); i >= 0; i--) {
      String baseKey = group + ":" + random.nextInt(LISTS_PER_GROUP);
      if (!readOnly && random.nextBoolean()) {
        steps.add(new Transaction.Append(current(baseKey), values.incrementAndGet()));
        appended(baseKey);
      } else {
        steps.add(new Transaction.Read(current(baseKey)));
      }
    }
    switch (spansShards ? random.nextInt(4) : 0) {
      case 1 -> performAsScript(worker, new Transaction(List.copyOf(steps), false));
      case 2 -> performWithWatch(worker, steps);
      default -> perform(worker, new Transaction(List.copyOf(steps), false));
    }
  }

  private void performAsScript(ClientWorker worker, Transaction transaction) {
    List<Transaction.Step> steps = transaction.steps();
    List<String> command = new ArrayList<>(List.of("EVAL", SCRIPT, "" + steps.size()));
    steps.forEach(step -> command.add(step.key()));
    steps.forEach(
        step -> command.add(step instanceof Transaction.Append append ? "" + append.value() : ""));
    worker.perform(
        history,
        transaction,
        () -> worker.client().sendForKey(steps.getFirst().key(), command.toArray(String[]::new)),
        reply -> toResult(transaction, elements(reply)));
  }

  /** If EXEC succeeds, the reads before MULTI are as much a part of the transaction as the rest. */
  private void performWithWatch(ClientWorker worker, List<Transaction.Step> steps) {
    List<Transaction.Step> reads =
        steps.stream().filter(Transaction.Read.class::isInstance).toList();
    List<Transaction.Step> writes =
        steps.stream().filter(Transaction.Append.class::isInstance).toList();
    Transaction transaction =
        new Transaction(Stream.concat(reads.stream(), writes.stream()).toList(), false);
    if (reads.isEmpty()) {
      perform(worker, transaction);
      return;
    }
    worker.perform(
        history,
        transaction,
        () ->
            WatchedTransaction.run(
                worker.client(),
                reads.stream().map(Transaction.Step::key).toList(),
                reads.stream().map(ListAppendWorkload::command).toList(),
                replies -> writes.stream().map(ListAppendWorkload::command).toList()),
        reply -> toResult(transaction, elements(reply)));
  }

  private Completion<Result> perform(ClientWorker worker, Transaction transaction) {
    List<String[]> commands =
        transaction.steps().stream().map(ListAppendWorkload::command).toList();
    return worker.perform(
        history,
        transaction,
        () ->
            commands.size() == 1
                ? worker.client().send(commands.getFirst())
                : worker.client().transaction(commands.getFirst()[1], commands),
        reply -> toResult(transaction, commands.size() == 1 ? List.of(reply) : elements(reply)));
  }

  private static String[] command(Transaction.Step step) {
    return switch (step) {
      case Transaction.Append append ->
          new String[] {"RPUSH", append.key(), Long.toString(append.value())};
      case Transaction.Read read -> new String[] {"LRANGE", read.key(), "0", "-1"};
    };
  }

  private static Result toResult(Transaction transaction, List<RespValue> replies) {
    if (replies.size() != transaction.steps().size()) {
      throw new AssertionError(replies.size() + " replies to " + transaction);
    }
    List<List<Long>> reads = new ArrayList<>();
    for (int i = 0; i < replies.size(); i++) {
      switch (transaction.steps().get(i)) {
        case Transaction.Append append -> {
          if (number(replies.get(i)) < 1) {
            throw new AssertionError("invalid list length: " + replies.get(i));
          }
        }
        case Transaction.Read read ->
            reads.add(
                elements(replies.get(i)).stream()
                    .map(RespValue::text)
                    .map(Long::parseLong)
                    .toList());
      }
    }
    return new Result(List.copyOf(reads));
  }

  @Override
  public boolean finish(ClientWorker worker) {
    return used.stream()
        .allMatch(key -> Retries.untilOk(() -> perform(worker, Transaction.finalRead(key))));
  }

  @Override
  public List<String> check() {
    return ListAppend.check(operations()).stream().map(Object::toString).toList();
  }

  @Override
  public List<Operation<Transaction, Result>> operations() {
    return history.operations();
  }
}
