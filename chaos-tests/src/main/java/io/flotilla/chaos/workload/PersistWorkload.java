package io.flotilla.chaos.workload;

import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/**
 * Races transactions against expiration. A client gives its keys short TTLs and removes them with
 * PERSIST in one transaction. Exactly the keys for which PERSIST returned 1 must exist afterward,
 * whatever the clocks do.
 */
public final class PersistWorkload implements CrossShardWorkload {
  /** Starts the description of keys that contradict the replies to PERSIST. */
  public static final String WRONG_KEYS = "persist: wrong keys exist";

  private static final int KEYS = 12;

  /** The TTLs double from key to key, so some expire during the transaction at any latency. */
  private static final int SHORTEST_TTL_MILLIS = 1;

  private final String run;
  private final AtomicInteger groups = new AtomicInteger();

  /** Each client's keys. A client abandons them when a write to them may still take effect. */
  private final Map<Integer, List<String>> keysByClient = new ConcurrentHashMap<>();

  private final Set<String> used = ConcurrentHashMap.newKeySet();
  private final Queue<String> violations = new ConcurrentLinkedQueue<>();
  private final History<String, List<RespValue>> history;

  public PersistWorkload(String run, AtomicInteger processes) {
    this.run = run;
    this.history = new History<>(processes);
  }

  @Override
  public String name() {
    return "persist";
  }

  @Override
  public void spanShards() {}

  @Override
  public Collection<String> keys() {
    return used;
  }

  @Override
  public void step(ClientWorker worker) {
    List<String> keys = keysByClient.computeIfAbsent(worker.number(), number -> newKeys());
    List<String[]> sets = new ArrayList<>();
    for (int i = 0; i < KEYS; i++) {
      int ttlMillis =
          worker.random().nextInt(SHORTEST_TTL_MILLIS << i, SHORTEST_TTL_MILLIS << (i + 1));
      sets.add(new String[] {"SET", keys.get(i), "v", "PX", Integer.toString(ttlMillis)});
    }
    Optional<List<RespValue>> persisted =
        perform(worker, sets).flatMap(ok -> perform(worker, onEach("PERSIST", keys)));
    Optional<List<RespValue>> existing =
        persisted.flatMap(ok -> perform(worker, onEach("EXISTS", keys)));
    if (existing.isPresent() && !existing.equals(persisted)) {
      violations.add(
          "%s among %s: PERSIST returned %s, and then EXISTS returned %s"
              .formatted(WRONG_KEYS, keys, persisted.orElseThrow(), existing.get()));
    }
  }

  private List<String> newKeys() {
    String group = run + ":persist:" + groups.incrementAndGet();
    List<String> keys = IntStream.range(0, KEYS).mapToObj(i -> group + ":" + i).toList();
    used.addAll(keys);
    return keys;
  }

  private static List<String[]> onEach(String command, List<String> keys) {
    return keys.stream().map(key -> new String[] {command, key}).toList();
  }

  private Optional<List<RespValue>> perform(ClientWorker worker, List<String[]> commands) {
    String key = commands.getFirst()[1];
    Completion<List<RespValue>> completion =
        worker.perform(
            history,
            commands.getFirst()[0] + " " + key,
            () -> worker.client().transaction(key, commands),
            RespValue::elements);
    if (completion instanceof Completion.Info<?>) {
      keysByClient.remove(worker.number());
    }
    return completion instanceof Completion.Ok<List<RespValue>> ok
        ? Optional.of(ok.result())
        : Optional.empty();
  }

  @Override
  public List<String> check() {
    return List.copyOf(violations);
  }

  @Override
  public List<Operation<String, List<RespValue>>> operations() {
    return history.operations();
  }
}
