package io.flotilla.chaos.workload;

import io.flotilla.chaos.check.KeyGroup;
import io.flotilla.chaos.check.Linearizability;
import io.flotilla.chaos.check.Verdict;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/**
 * Multi-key commands on small groups of keys without hash tags, checked for strict serializability
 * against the {@link KeyGroup} model.
 */
public final class MultiKeyWorkload implements CrossShardWorkload {
  private static final int KEYS_PER_GROUP = 4;
  private static final int USES_PER_GROUP = 150;
  private static final String BLOCK_SECONDS = "0.1";
  private static final Duration CHECK_BUDGET = Duration.ofSeconds(60);

  /**
   * The commands of a group. Lists get either RENAME or BLMOVE: with both, Redis itself may serve a
   * blocked BLPOP from a key that is not its first non-empty one.
   */
  private enum Kind {
    STRINGS,
    MOVED_ELEMENTS,
    RENAMED_LISTS
  }

  private final Map<Kind, RotatingKeys> groups = new HashMap<>();
  private final Set<String> used = ConcurrentHashMap.newKeySet();
  private final AtomicLong values = new AtomicLong();
  private final History<KeyGroup.Action, List<String>> history;

  public MultiKeyWorkload(String run, AtomicInteger processes) {
    this.history = new History<>(processes);
    for (Kind kind : Kind.values()) {
      groups.put(kind, new RotatingKeys(run + ":" + kind, 1, USES_PER_GROUP));
    }
  }

  @Override
  public String name() {
    return "multi-key";
  }

  @Override
  public int clients(int nodes) {
    return 6;
  }

  @Override
  public void spanShards() {}

  @Override
  public Collection<String> keys() {
    return used;
  }

  @Override
  public void step(ClientWorker worker) {
    Random random = worker.random();
    Kind kind = Kind.values()[random.nextInt(Kind.values().length)];
    String group = Objects.requireNonNull(groups.get(kind)).nextSearchable(worker);
    List<String> keys = new ArrayList<>();
    for (int i = 0; i < KEYS_PER_GROUP; i++) {
      keys.add(group + ":" + i);
    }
    used.addAll(keys);
    Collections.shuffle(keys, random);
    KeyGroup.Action action =
        KeyGroup.Action.of(
            group, kind == Kind.STRINGS ? onStrings(keys, random) : onLists(keys, kind, random));
    List<String[]> commands =
        action.commands().stream().map(command -> command.toArray(String[]::new)).toList();
    worker.perform(
        history,
        action,
        () ->
            commands.size() == 1
                ? worker.client().sendForKey(keys.getFirst(), commands.getFirst())
                : worker.client().transaction(keys.getFirst(), commands),
        reply -> flatten(reply).toList());
  }

  private String[] onStrings(List<String> keys, Random random) {
    String two = keys.get(0) + " " + keys.get(1);
    long value = values.incrementAndGet();
    String pairs = "%s %d %s %d".formatted(keys.get(0), value, keys.get(1), value);
    String readAll = "MGET " + String.join(" ", keys);
    return switch (random.nextInt(12)) {
      case 0, 1 -> commands("MSET " + pairs);
      case 2 -> commands("MSETNX " + pairs);
      case 3 -> commands("DEL " + two);
      case 4 -> commands("RENAME " + two);
      case 5 -> commands("COPY " + two);
      case 6 -> commands("RENAME " + two, readAll, "MSET " + keys.get(2) + " " + value);
      case 7 -> commands("EXISTS " + String.join(" ", keys));
      default -> commands(readAll);
    };
  }

  private String[] onLists(List<String> keys, Kind kind, Random random) {
    String two = keys.get(0) + " " + keys.get(1);
    return switch (random.nextInt(10)) {
      case 0, 1, 2 -> commands("RPUSH " + keys.getFirst() + " " + values.incrementAndGet());
      case 3, 4 -> commands("LMOVE " + two + " LEFT RIGHT");
      case 5 ->
          commands(
              kind == Kind.RENAMED_LISTS
                  ? "RENAME " + two
                  : "BLMOVE " + two + " LEFT RIGHT " + BLOCK_SECONDS);
      case 6 -> commands("BLPOP " + two + " " + BLOCK_SECONDS);
      case 7 -> commands("LMPOP 3 " + two + " " + keys.get(2) + " LEFT");
      // EXISTS separates the lists in the result.
      default ->
          keys.stream()
              .flatMap(key -> Stream.of("EXISTS " + key, "LRANGE " + key + " 0 -1"))
              .toArray(String[]::new);
    };
  }

  private static String[] commands(String... commands) {
    return commands;
  }

  private static Stream<String> flatten(RespValue reply) {
    return switch (reply) {
      case RespValue.Array array -> array.elements().stream().flatMap(MultiKeyWorkload::flatten);
      case RespValue.Null nothing -> Stream.of(KeyGroup.NIL);
      case RespValue.Number number -> Stream.of(Long.toString(number.value()));
      case RespValue.Failure failure -> Stream.of(failure.text());
      default -> Stream.of(RespValue.text(reply));
    };
  }

  @Override
  public List<String> check() {
    Verdict verdict =
        Linearizability.checkParts(
            new KeyGroup(), operations(), KeyGroup.Action::group, CHECK_BUDGET);
    return switch (verdict) {
      case Verdict.Linearizable passed -> List.of();
      case Verdict.Illegal illegal ->
          List.of(name() + " is not strictly serializable: " + illegal.explanation());
      case Verdict.Unknown unknown -> List.of(name() + " was not checked: " + unknown.reason());
    };
  }

  @Override
  public List<Operation<KeyGroup.Action, List<String>>> operations() {
    return history.operations();
  }
}
