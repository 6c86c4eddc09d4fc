package io.flotilla.statemachine.changes;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.Notation;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;

/** Describes keys through commands, without what a replica may store differently. */
public final class KeyContents {

  private final Function<byte[][], Reply> server;
  private final boolean hasFieldTtls;

  public KeyContents(Function<byte[][], Reply> server, boolean hasFieldTtls) {
    this.server = server;
    this.hasFieldTtls = hasFieldTtls;
  }

  /** All keys of the server's database, and their number as DBSIZE reports it. */
  public Map<String, String> all() {
    Map<String, String> all = new TreeMap<>();
    for (Reply key : elements(call("KEYS", "*"))) {
      all.put(text(key), of(text(key)));
    }
    all.put("DBSIZE", text(call("DBSIZE")));
    return all;
  }

  /** The type, expiration time and value of one key. */
  public String of(String key) {
    String type = text(call("TYPE", key));
    Object value =
        switch (type) {
          case "none" -> "";
          case "string" -> Notation.inline(call("GET", key));
          case "list" -> texts(call("LRANGE", key, "0", "-1"));
          case "set" -> texts(call("SMEMBERS", key)).stream().sorted().toList();
          case "hash" -> hash(key);
          case "zset" -> sortedSet(key);
          case "stream" -> stream(key);
          default -> Notation.inline(call("DUMP", key));
        };
    return type + " " + text(call("PEXPIRETIME", key)) + " " + value;
  }

  private Map<String, String> hash(String key) {
    Map<String, String> fields = new TreeMap<>();
    pairs(call("HGETALL", key))
        .forEach((field, value) ->
            fields.put(
                field,
                text(value)
                    + (hasFieldTtls
                        ? texts(call("HPEXPIRETIME", key, "FIELDS", "1", field))
                        : "")));
    return fields;
  }

  /** Servers format scores differently, and some encodings drop the sign of zero. */
  private List<String> sortedSet(String key) {
    List<String> members = texts(call("ZRANGE", key, "0", "-1", "WITHSCORES"));
    List<String> scored = new ArrayList<>();
    for (int i = 0; i < members.size(); i += 2) {
      double score = Double.parseDouble(members.get(i + 1).replace("inf", "Infinity"));
      scored.add(members.get(i) + "=" + (score + 0.0));
    }
    return scored;
  }

  private List<String> stream(String key) {
    List<String> parts = new ArrayList<>();
    Map<String, Reply> info = pairs(call("XINFO", "STREAM", key));
    for (String field : List.of("last-generated-id", "max-deleted-entry-id", "entries-added")) {
      parts.add(field + "=" + text(info.getOrDefault(field, Reply.NIL)));
    }
    parts.add(Notation.inline(call("XRANGE", key, "-", "+")));
    for (Reply each : elements(call("XINFO", "GROUPS", key))) {
      Map<String, Reply> group = pairs(each);
      String name = text(group.getOrDefault("name", Reply.NIL));
      for (String field : List.of("last-delivered-id", "entries-read")) {
        parts.add(name + " " + field + "=" + text(group.getOrDefault(field, Reply.NIL)));
      }
      for (Reply consumer : elements(call("XINFO", "CONSUMERS", key, name))) {
        parts.add(name + " has " + text(pairs(consumer).getOrDefault("name", Reply.NIL)));
      }
      for (Reply pending : elements(call("XPENDING", key, name, "-", "+", "1000000"))) {
        List<String> fields = texts(pending);
        parts.add(name + " " + List.of(fields.get(0), fields.get(1), fields.get(3)));
      }
    }
    return parts;
  }

  private Reply call(String... arguments) {
    return Notation.resp2(
        server.apply(Stream.of(arguments).map(Ascii::bytes).toArray(byte[][]::new)));
  }

  private static List<? extends Reply> elements(Reply reply) {
    if (!(reply instanceof Reply.Array array)) {
      throw new AssertionError("not an array: " + Notation.inline(reply));
    }
    return array.elements();
  }

  private static Map<String, Reply> pairs(Reply reply) {
    List<? extends Reply> elements = elements(reply);
    Map<String, Reply> pairs = new TreeMap<>();
    for (int i = 0; i < elements.size(); i += 2) {
      pairs.put(text(elements.get(i)), elements.get(i + 1));
    }
    return pairs;
  }

  private static List<String> texts(Reply reply) {
    return elements(reply).stream().map(KeyContents::text).toList();
  }

  private static String text(Reply reply) {
    return switch (reply) {
      case Reply.Bulk bulk -> Ascii.text(bulk.bytes());
      case Reply.Simple simple -> simple.text();
      default -> Notation.inline(reply);
    };
  }
}
