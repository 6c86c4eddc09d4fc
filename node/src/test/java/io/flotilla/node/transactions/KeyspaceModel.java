package io.flotilla.node.transactions;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Runs one request at one time on a copy of a single keyspace. Shares no code with the product. */
final class KeyspaceModel {
  static final String NIL = "nil";
  static final String ERROR = "ERR";

  /**
   * Marks the keys with relative TTLs and stream IDs. Only the request that writes one reads it,
   * because the time of a request with an unknown outcome is unknown too.
   */
  static final String TIMED_PREFIX = "timed";

  private static final long NO_TTL = -1;
  private static final Value NEVER_SET = new Value(null, NO_TTL, 0, 0);

  /**
   * The state of a key. A list's elements are separated by spaces.
   *
   * @param text null if it is absent
   * @param version identifies its last writer
   * @param changedMillis the earliest time at which that writer can have run
   */
  record Value(@Nullable String text, long expiresAtMillis, int version, long changedMillis) {}

  final Map<String, Value> state;

  /** Whether the request may change a state in which it has this reply. */
  boolean wrote;

  /** Whether it has used a key that was changed after its time. */
  boolean isTooEarly;

  /** The next time at which a key that it has used is expired. */
  long nextExpirationMillis = Long.MAX_VALUE;

  private final Invocation request;
  private final int version;
  private final long nowMillis;

  KeyspaceModel(Map<String, Value> before, Invocation request, int version, long nowMillis) {
    this.state = new HashMap<>(before);
    state.keySet().removeIf(name -> name.contains(TIMED_PREFIX));
    this.request = request;
    this.version = version;
    this.nowMillis = nowMillis;
  }

  /** Returns the request's reply. */
  String run() {
    Program program = request.program;
    if (program.form() == Program.Form.MULTI && !endWatches()) {
      return NIL;
    }
    List<String> replies = new ArrayList<>();
    for (String line : program.lines()) {
      String resolved =
          line.contains("@")
              ? line.replace(
                  "@", Program.KEYS.get(Integer.parseInt(replies.getLast()) % Program.KEYS.size()))
              : line;
      String reply = execute(Program.words(resolved));
      if (program.form() == Program.Form.COMMAND
          || (program.form() == Program.Form.CALL && reply.equals(ERROR))) {
        wrote |= program.lines().size() > 1; // The error hides which calls ran.

        return reply;
      }
      replies.add(reply);
    }

    return replies.toString();
  }

  private boolean endWatches() {
    boolean unchanged = true;
    for (String key : request.program.declared()) {
      unchanged &=
          get(key)
              .equals(request.isUnknown() ? state.get(watchOf(key)) : state.remove(watchOf(key)));
    }
    return unchanged;
  }

  private String execute(List<String> words) {
    List<String> arguments = words.subList(1, words.size());
    String key = arguments.isEmpty() ? "" : arguments.getFirst();
    Value old = get(key);
    String text = Objects.requireNonNullElse(old.text, "");
    return switch (words.getFirst()) {
      case "TIME" -> "TIME";
      case "XADD" -> String.valueOf(nowMillis);
      case "INCRBY" -> ERROR; // The workload's increment is not a number.
      case "GET" -> read(key);
      case "MGET" -> arguments.stream().map(this::read).toList().toString();
      case "STRLEN" -> String.valueOf(text.length());
      case "EXISTS" ->
          String.valueOf(arguments.stream().filter(each -> get(each).text != null).count());
      case "PEXPIRETIME" -> String.valueOf(old.text == null ? -2 : old.expiresAtMillis);
      case "LLEN" -> lengthOfList(text);
      case "SET" -> set(key, words);
      case "MSET" -> setAll(arguments);
      case "APPEND" -> String.valueOf(put(key, text + words.get(2), old.expiresAtMillis).length());
      case "SETRANGE" -> put(key, "#" + (Integer.parseInt(words.get(2)) + 1), NO_TTL).substring(1);
      case "RPUSH" -> lengthOfList(put(key, text + words.get(2) + " ", NO_TTL));
      case "BLPOP" -> pop(arguments.subList(0, 2));
      case "BLMOVE" -> move(key, words.get(2));
      case "DEL" -> String.valueOf(arguments.stream().filter(this::delete).count());
      case "RENAME" -> rename(key, words.get(2));
      case "FLUSHDB" -> flush();
      case "WATCH" -> {
        wrote = true;
        state.put(watchOf(key), old);
        yield "OK";
      }
      default -> throw new IllegalArgumentException("the model lacks " + words);
    };
  }

  /** {@code SET key value [GET] [PX milliseconds | PXAT time]}. */
  private String set(String key, List<String> words) {
    String reply = words.contains("GET") ? read(key) : "OK";
    long expiresAtMillis =
        switch (words.get(words.size() - 2)) {
          case "PX" -> nowMillis + Long.parseLong(words.getLast());
          case "PXAT" -> Long.parseLong(words.getLast());
          default -> NO_TTL;
        };
    if (expiresAtMillis != NO_TTL && expiresAtMillis <= nowMillis) {
      wrote = true;
      delete(key);
      return reply;
    }
    if (words.contains("PXAT")) {
      nextExpirationMillis = Math.min(nextExpirationMillis, expiresAtMillis);
    }
    put(key, words.get(2), expiresAtMillis);
    return reply;
  }

  private String setAll(List<String> pairs) {
    for (int i = 0; i < pairs.size(); i += 2) {
      put(pairs.get(i), pairs.get(i + 1), NO_TTL);
    }
    return "OK";
  }

  private String rename(String from, String to) {
    Value value = get(from);
    if (value.text == null) {
      return ERROR;
    }
    delete(from);
    put(to, value.text, value.expiresAtMillis);
    return "OK";
  }

  private static String lengthOfList(String text) {
    return String.valueOf(Program.words(text).size() - 1);
  }

  private String pop(List<String> keys) {
    for (String key : keys) {
      String list = get(key).text;
      if (list != null && !list.isEmpty()) {
        put(key, list.substring(list.indexOf(' ') + 1), NO_TTL);
        return List.of(key, Program.words(list).getFirst()).toString();
      }
    }
    return NIL;
  }

  /** {@code BLMOVE from to LEFT RIGHT}. */
  private String move(String from, String to) {
    String first = Program.words(read(from)).getFirst();
    if (pop(List.of(from)).equals(NIL)) {
      return NIL;
    }
    execute(List.of("RPUSH", to, first));
    return first;
  }

  private String flush() {
    wrote = true;
    String prefix = nameOf("");
    List.copyOf(state.keySet()).stream()
        .filter(name -> name.startsWith(prefix))
        .forEach(name -> delete(name.substring(prefix.length())));
    return "OK";
  }

  private String read(String key) {
    return Objects.requireNonNullElse(get(key).text, NIL);
  }

  /** Once a request has seen that a key is expired, it is absent for all later ones. */
  private Value get(String key) {
    Value value = state.getOrDefault(nameOf(key), NEVER_SET);
    if (key.startsWith(TIMED_PREFIX)) {
      return value;
    }
    isTooEarly |= nowMillis < value.changedMillis;
    if (value.expiresAtMillis >= nowMillis) {
      nextExpirationMillis = Math.min(nextExpirationMillis, value.expiresAtMillis + 1);
    } else if (value.expiresAtMillis != NO_TTL) {
      value = new Value(null, NO_TTL, value.version, value.changedMillis);
      state.put(nameOf(key), value);
    }
    return value;
  }

  private String put(String key, String text, long expiresAtMillis) {
    store(key, text, expiresAtMillis);
    return text;
  }

  private boolean delete(String key) {
    boolean existed = get(key).text != null;
    if (existed) {
      store(key, null, NO_TTL);
    }
    return existed;
  }

  private void store(String key, @Nullable String text, long expiresAtMillis) {
    wrote = true;
    long earliestMillis =
        Math.max(request.reportedMillis(), EventQueue.wallMillisAt(request.sentNanos) - 1);
    state.put(nameOf(key), new Value(text, expiresAtMillis, version, earliestMillis));
  }

  private String nameOf(String key) {
    return request.program.database() + "/" + key;
  }

  private String watchOf(String key) {
    return "watch/" + request.client + "/" + key;
  }
}
