package io.flotilla.chaos.witness;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Replays one group's committed log through a reference model of the workloads' commands. The model
 * is independent of the product: it uses Java strings, lists and sets, and the entries' timestamps.
 *
 * <p>Each item of an entry has a position in the group's total order, and so does each key
 * expiration. The model computes each item's reply and each key's value at each position. It
 * reports three things as unknown: which member SPOP removes, because that depends on the product's
 * PRNG; whether a transaction that watches an absent key was aborted spuriously, which is allowed;
 * and which push serves a blocked BLPOP.
 */
final class Replay {
  /** Value of a key that does not exist. */
  static final String ABSENT = "absent";

  /** Value of a non-empty set from which a random member was popped. */
  private static final String UNKNOWN_MEMBERS = "something";

  /** Value of a key about which nothing is known. */
  private static final String UNCERTAIN = "uncertain";

  /**
   * One execution of a request and its position.
   *
   * @param reply the reply; null if the model does not know it
   */
  record Execution(long position, @Nullable String reply) {}

  /** A key's value from a position onward. */
  private record Version(long from, String text) {}

  private record Expiration(String key, long expiresAtMillis) {}

  private static final class Value {
    private final @Nullable String string;
    private final List<String> list = new ArrayList<>();
    private final TreeSet<String> set = new TreeSet<>();
    private final boolean isSet;
    private int taken;
    private long expiresAtMillis = Long.MAX_VALUE;
    private long keyVersion;

    /**
     * The key was migrated from another group at or after that version and has not changed since.
     */
    private boolean migrated;

    private Value(@Nullable String string, boolean isSet) {
      this.string = string;
      this.isSet = isSet;
    }

    private String text() {
      if (string != null) {
        return "\"" + string;
      }
      if (isSet) {
        return taken > 0 ? UNKNOWN_MEMBERS : quoted(set);
      }
      return quoted(list);
    }

    private static String quoted(Iterable<String> elements) {
      StringBuilder text = new StringBuilder("[");
      for (String element : elements) {
        text.append(text.length() == 1 ? "\"" : " \"").append(element);
      }
      return text.append(']').toString();
    }
  }

  private final Function<String, @Nullable String> observedReply;
  private final Map<String, List<Execution>> executions = new HashMap<>();
  private final Map<String, List<Version>> versions = new HashMap<>();
  private final Map<String, Value> keys = new HashMap<>();
  private final PriorityQueue<Expiration> expirations =
      new PriorityQueue<>(Comparator.comparingLong(Expiration::expiresAtMillis));
  private final Set<String> blockedKeys = new HashSet<>();
  private long clockMillis;
  private long position;

  /**
   * Replays the entries.
   *
   * @param observedReply returns the reply received by the only client that sent a request; null if
   *     unknown
   */
  Replay(List<LogRecords.Entry> entries, Function<String, @Nullable String> observedReply) {
    this.observedReply = observedReply;
    entries.forEach(this::apply);
  }

  /** Returns the executions of each request, keyed by {@link RecordedRequest#name}. */
  Map<String, List<Execution>> executions() {
    return executions;
  }

  Iterable<String> allKeys() {
    return versions.keySet();
  }

  /** Returns the last position. */
  long end() {
    return position;
  }

  private void apply(LogRecords.Entry entry) {
    if (entry.move().hasOpen()) {
      for (Value value : keys.values()) {
        value.keyVersion = entry.index();
        value.migrated = true;
      }
    }
    if (entry.timestampMillis() > clockMillis || entry.move().hasOpen()) {
      clockMillis = entry.timestampMillis();
      expire();
    }
    for (LogRecords.Item item : entry.items()) {
      position++;
      String name = RecordedRequest.name(item.commands(), item.isTransaction());
      executions
          .computeIfAbsent(name, n -> new ArrayList<>(1))
          .add(new Execution(position, reply(entry.index() + item.versionOffset(), item, name)));
    }
  }

  private void expire() {
    while (!expirations.isEmpty() && expirations.element().expiresAtMillis <= clockMillis) {
      Expiration first = expirations.remove();
      Value value = keys.get(first.key);
      if (value != null && value.expiresAtMillis == first.expiresAtMillis) {
        position++;
        keys.remove(first.key);
        changed(first.key);
      }
    }
  }

  private @Nullable String reply(long keyVersion, LogRecords.Item item, String name) {
    if (!item.isTransaction()) {
      return run(keyVersion, item.commands().getFirst());
    }
    for (Map.Entry<String, Long> watched : item.watched().entrySet()) {
      Value value = keys.get(watched.getKey());
      if (value != null
          && (value.migrated
              ? value.keyVersion > watched.getValue()
              : value.keyVersion != watched.getValue())) {
        return "nil";
      }
      if (value == null) {
        String observed = observedReply.apply(name);
        if (observed == null) {
          item.commands().forEach(c -> recordVersion(CasScript.keyOf(c), UNCERTAIN));
          return null;
        }
        if (observed.equals("nil")) {
          return "nil";
        }
      }
    }
    StringBuilder all = new StringBuilder("[");
    boolean known = true;
    for (List<String> command : item.commands()) {
      String one = run(keyVersion, command);
      known &= one != null;
      all.append(all.length() == 1 ? "" : " ").append(one);
    }
    return known ? all.append(']').toString() : null;
  }

  private @Nullable String run(long keyVersion, List<String> command) {
    String key = CasScript.keyOf(command);
    return switch (command.getFirst()) {
      case "SET" -> {
        Value value = new Value(command.get(2), false);
        if (command.size() == 5 && command.get(3).equals("PX")) {
          value.expiresAtMillis = clockMillis + Long.parseLong(command.get(4));
          expirations.add(new Expiration(key, value.expiresAtMillis));
        }
        put(keyVersion, key, value);
        yield "OK";
      }
      case "INCRBY", "DECRBY" -> {
        Value before = keys.get(key);
        long change = Long.parseLong(command.get(2));
        long sum =
            (before == null || before.string == null ? 0 : Long.parseLong(before.string))
                + (command.getFirst().equals("INCRBY") ? change : -change);
        put(keyVersion, key, new Value(Long.toString(sum), false));
        yield ":" + sum;
      }
      case "EVAL", "FCALL" -> {
        Value before = keys.get(key);
        Optional<String> after =
            CasScript.run(command, Optional.ofNullable(before == null ? null : before.string));
        after.ifPresent(text -> put(keyVersion, key, new Value(text, false)));
        yield after.isPresent() ? ":1" : ":0";
      }
      case "BLPOP" -> {
        blockedKeys.add(key);
        recordVersion(key, UNCERTAIN);
        yield null;
      }
      case "RPUSH", "LPUSH" -> {
        if (blockedKeys.contains(key)) {
          yield null;
        }
        Value value = keys.getOrDefault(key, new Value(null, false));
        value.list.add(command.getFirst().equals("RPUSH") ? value.list.size() : 0, command.get(2));
        put(keyVersion, key, value);
        yield ":" + value.list.size();
      }
      case "RPOP", "LPOP" -> {
        Value value = keys.get(key);
        if (blockedKeys.contains(key)) {
          yield null;
        }
        if (value == null) {
          yield "nil";
        }
        String taken =
            command.getFirst().equals("RPOP") ? value.list.removeLast() : value.list.removeFirst();
        putUnlessEmpty(keyVersion, key, value, value.list.size());
        yield "\"" + taken;
      }
      case "SADD" -> {
        Value value = keys.getOrDefault(key, new Value(null, true));
        boolean added = value.set.add(command.get(2));
        put(keyVersion, key, value);
        yield added ? ":1" : ":0";
      }
      case "SPOP" -> {
        Value value = keys.get(key);
        if (value == null) {
          yield "nil";
        }
        value.taken++;
        putUnlessEmpty(keyVersion, key, value, value.set.size() - value.taken);
        yield null;
      }
      default -> read(command, this::textNow);
    };
  }

  private void put(long keyVersion, String key, Value value) {
    value.keyVersion = keyVersion;
    value.migrated = false;
    keys.put(key, value);
    changed(key);
  }

  private void putUnlessEmpty(long keyVersion, String key, Value value, int left) {
    if (left > 0) {
      put(keyVersion, key, value);
    } else {
      keys.remove(key);
      changed(key);
    }
  }

  private void changed(String key) {
    recordVersion(key, textNow(key));
  }

  private void recordVersion(String key, String text) {
    versions.computeIfAbsent(key, k -> new ArrayList<>()).add(new Version(position, text));
  }

  private String textNow(String key) {
    Value value = keys.get(key);
    return value == null ? ABSENT : value.text();
  }

  /**
   * Returns a read command's reply for the given key values; null if the model does not know it.
   */
  private static @Nullable String read(List<String> command, Function<String, String> text) {
    return switch (command.getFirst()) {
      case "GET" -> string(text.apply(command.get(1)));
      case "LRANGE", "SMEMBERS" -> {
        String stored = text.apply(command.get(1));
        yield stored.equals(ABSENT) ? "[]" : stored.startsWith("[") ? stored : null;
      }
      case "MGET" -> {
        StringBuilder all = new StringBuilder("[");
        boolean known = true;
        for (String key : command.subList(1, command.size())) {
          String one = string(text.apply(key));
          known &= one != null;
          all.append(all.length() == 1 ? "" : " ").append(one);
        }
        yield known ? all.append(']').toString() : null;
      }
      // As a read, a pop only observes whether the key was empty.
      case "RPOP", "LPOP", "SPOP" -> {
        String stored = text.apply(command.get(1));
        yield stored.equals(ABSENT) ? "nil" : stored.equals(UNCERTAIN) ? null : "something";
      }
      default -> null;
    };
  }

  private static @Nullable String string(String stored) {
    return stored.equals(ABSENT) ? "nil" : stored.startsWith("\"") ? stored : null;
  }

  /** Returns a key's value after everything up to this position was applied. */
  private String textAt(String key, long position) {
    List<Version> all = versions.getOrDefault(key, List.of());
    int low = 0;
    int high = all.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (all.get(middle).from <= position) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low == 0 ? ABSENT : all.get(low - 1).text;
  }

  /** Whether the request gets its recorded reply when it is executed at this position. */
  private boolean replyMatches(RecordedRequest request, long position) {
    List<String> replies = new ArrayList<>();
    for (List<String> command : request.commands()) {
      String one = read(command, key -> textAt(key, position));
      if (one == null) {
        return true;
      }
      replies.add(one);
    }
    String all =
        request.isTransaction() ? "[" + String.join(" ", replies) + "]" : replies.getFirst();
    return all.equals(request.reply());
  }

  /**
   * Returns the earliest position from first to last, inclusive, at which this read gets its
   * recorded reply; -1 if there is none.
   */
  long earliest(RecordedRequest read, long first, long last) {
    if (first <= last && replyMatches(read, first)) {
      return first;
    }
    TreeSet<Long> changes = new TreeSet<>();
    for (String key : keysOf(read)) {
      for (Version version : versions.getOrDefault(key, List.of())) {
        if (version.from > first && version.from <= last) {
          changes.add(version.from);
        }
      }
    }
    for (long position : changes) {
      if (replyMatches(read, position)) {
        return position;
      }
    }
    return -1;
  }

  static List<String> keysOf(RecordedRequest request) {
    List<String> keys = new ArrayList<>();
    for (List<String> command : request.commands()) {
      if (command.getFirst().equals("MGET")) {
        keys.addAll(command.subList(1, command.size()));
      } else {
        keys.add(CasScript.keyOf(command));
      }
    }
    return keys;
  }
}
