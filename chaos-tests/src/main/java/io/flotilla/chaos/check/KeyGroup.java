package io.flotilla.chaos.check;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Model of several keys that hold strings or lists. The whole group is one object and a transaction
 * is one action, so a linearizable history is strictly serializable.
 *
 * <p>A string is stored as a list of one element. A blocking command acts as its non-blocking form
 * at the instant at which it is served or finds nothing.
 */
public record KeyGroup()
    implements Model<Map<String, List<String>>, KeyGroup.Action, List<String>> {
  /** Stands for a null reply or element in a result. */
  public static final String NIL = "nil";

  /**
   * Commands that run atomically. Their result is the text of all replies, without the nesting.
   *
   * @param group identifies the keys; histories of different groups are independent
   */
  public record Action(String group, List<List<String>> commands) {
    /** Creates an action from commands whose arguments are separated by spaces. */
    public static Action of(String group, String... commands) {
      return new Action(
          group, Stream.of(commands).map(command -> List.of(command.split(" ", -1))).toList());
    }
  }

  @Override
  public Map<String, List<String>> initial() {
    return Map.of();
  }

  @Override
  public Step<Map<String, List<String>>, List<String>> step(
      Map<String, List<String>> state, Action action) {
    Map<String, List<String>> keys = new HashMap<>(state);
    List<String> result = new ArrayList<>();
    action.commands.forEach(command -> result.addAll(run(keys, command)));
    return new Step<>(Map.copyOf(keys), result);
  }

  @Override
  public boolean changes(Action action) {
    return !action.commands.stream()
        .allMatch(command -> Set.of("MGET", "EXISTS", "LRANGE").contains(command.getFirst()));
  }

  private static List<String> run(Map<String, List<String>> keys, List<String> command) {
    List<String> args = command.subList(1, command.size());
    return switch (command.getFirst()) {
      case "MGET" ->
          args.stream().map(key -> keys.getOrDefault(key, List.of(NIL)).getFirst()).toList();
      case "EXISTS" -> number(args.stream().filter(keys::containsKey).count());
      case "LRANGE" -> keys.getOrDefault(args.getFirst(), List.of());
      case "MSET" -> {
        setAll(keys, args);
        yield List.of("OK");
      }
      case "MSETNX" -> {
        if (IntStream.range(0, args.size() / 2).anyMatch(i -> keys.containsKey(args.get(2 * i)))) {
          yield number(0);
        }
        setAll(keys, args);
        yield number(1);
      }
      case "DEL" -> {
        int before = keys.size();
        args.forEach(keys::remove);
        yield number(before - keys.size());
      }
      case "RENAME" -> {
        List<String> value = keys.remove(args.getFirst());
        if (value == null) {
          yield List.of("ERR no such key");
        }
        keys.put(args.get(1), value);
        yield List.of("OK");
      }
      case "COPY" -> {
        List<String> value = keys.get(args.getFirst());
        yield number(value != null && keys.putIfAbsent(args.get(1), value) == null ? 1 : 0);
      }
      case "RPUSH" -> number(pushRight(keys, args.getFirst(), args.get(1)));
      case "LMOVE", "BLMOVE" -> {
        if (!keys.containsKey(args.getFirst())) {
          yield List.of(NIL);
        }
        String element = popLeft(keys, args.getFirst());
        pushRight(keys, args.get(1), element);
        yield List.of(element);
      }
      case "BLPOP" -> popFirstOf(keys, args.subList(0, args.size() - 1));
      case "LMPOP" -> popFirstOf(keys, args.subList(1, args.size() - 1));
      default -> throw new IllegalArgumentException("not in the model: " + command);
    };
  }

  private static List<String> number(long value) {
    return List.of(Long.toString(value));
  }

  private static void setAll(Map<String, List<String>> keys, List<String> pairs) {
    for (int i = 0; i < pairs.size(); i += 2) {
      keys.put(pairs.get(i), List.of(pairs.get(i + 1)));
    }
  }

  private static int pushRight(Map<String, List<String>> keys, String key, String element) {
    List<String> list = new ArrayList<>(keys.getOrDefault(key, List.of()));
    list.add(element);
    keys.put(key, list);
    return list.size();
  }

  private static String popLeft(Map<String, List<String>> keys, String key) {
    List<String> list = Objects.requireNonNull(keys.remove(key));
    if (list.size() > 1) {
      keys.put(key, List.copyOf(list.subList(1, list.size())));
    }
    return list.getFirst();
  }

  private static List<String> popFirstOf(Map<String, List<String>> keys, List<String> candidates) {
    for (String key : candidates) {
      if (keys.containsKey(key)) {
        return List.of(key, popLeft(keys, key));
      }
    }
    return List.of(NIL);
  }
}
