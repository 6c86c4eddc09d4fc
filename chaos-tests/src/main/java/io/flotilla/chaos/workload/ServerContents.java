package io.flotilla.chaos.workload;

import static io.flotilla.chaos.resp.RespValue.elements;
import static io.flotilla.chaos.resp.RespValue.text;

import io.flotilla.chaos.resp.RespConnection;
import io.flotilla.chaos.resp.RespValue;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The keys, expiration times, stream groups and libraries of a server, read with plain commands.
 */
record ServerContents(Map<String, String> values) {
  private static final int DATABASES = 16;
  private static final int PIPELINE = 200;
  private static final int MAX_SHOWN_CHARACTERS = 300;

  static ServerContents read(RespConnection server) throws IOException {
    Map<String, String> values = new TreeMap<>();
    for (int database = 0; database < DATABASES; database++) {
      server.call("SELECT", Integer.toString(database));
      List<String> keys = elements(server.call("KEYS", "*")).stream().map(RespValue::text).toList();
      for (int from = 0; from < keys.size(); from += PIPELINE) {
        List<String> page = keys.subList(from, Math.min(keys.size(), from + PIPELINE));
        List<String> read = read(server, page);
        for (int i = 0; i < page.size(); i++) {
          values.put(page.get(i) + " of database " + database, read.get(i));
        }
      }
    }
    for (RespValue library : elements(server.call("FUNCTION", "LIST", "WITHCODE"))) {
      values.put("library " + text(elements(library).get(1)), text(elements(library).getLast()));
    }
    return new ServerContents(values);
  }

  private static List<String> read(RespConnection server, List<String> keys) throws IOException {
    List<String> types =
        pipeline(server, keys.stream().map(key -> new String[] {"TYPE", key}).toList()).stream()
            .map(RespValue::text)
            .toList();
    List<String[]> commands = new ArrayList<>();
    for (int i = 0; i < keys.size(); i++) {
      commands.add(readCommand(types.get(i), keys.get(i)));
      commands.add(new String[] {"PEXPIRETIME", keys.get(i)});
    }
    List<RespValue> replies = pipeline(server, commands);
    List<String> values = new ArrayList<>();
    for (int i = 0; i < keys.size(); i++) {
      RespValue value = replies.get(2 * i);
      String content =
          switch (types.get(i)) {
            case "set" -> unordered(value, 1);
            case "hash" -> unordered(value, 2);
            case "stream" -> value + groups(server, keys.get(i));
            default -> value.toString();
          };
      values.add(
          types.get(i)
              + " expiring at "
              + RespValue.number(replies.get(2 * i + 1))
              + " "
              + content);
    }
    return values;
  }

  private static String[] readCommand(String type, String key) {
    return switch (type) {
      case "list" -> new String[] {"LRANGE", key, "0", "-1"};
      case "set" -> new String[] {"SMEMBERS", key};
      case "zset" -> new String[] {"ZRANGE", key, "0", "-1", "WITHSCORES"};
      case "hash" -> new String[] {"HGETALL", key};
      case "stream" -> new String[] {"XRANGE", key, "-", "+"};
      default -> new String[] {"GET", key};
    };
  }

  private static String groups(RespConnection server, String key) throws IOException {
    StringBuilder text = new StringBuilder();
    if (server.call("XINFO", "GROUPS", key) instanceof RespValue.Array(List<RespValue> groups)) {
      for (RespValue group : groups) {
        // The name, the numbers of consumers and pending entries, and the last delivered ID.
        text.append(elements(group).subList(0, 8))
            .append(server.call("XPENDING", key, text(elements(group).get(1))));
      }
    }
    return text.toString();
  }

  private static String unordered(RespValue reply, int width) {
    List<RespValue> all = elements(reply);
    Set<String> sorted = new TreeSet<>();
    for (int i = 0; i < all.size(); i += width) {
      sorted.add(all.subList(i, i + width).toString());
    }
    return sorted.toString();
  }

  private static List<RespValue> pipeline(RespConnection server, List<String[]> commands)
      throws IOException {
    for (String[] command : commands) {
      server.write(command);
    }
    server.flush();
    List<RespValue> replies = new ArrayList<>();
    while (replies.size() < commands.size()) {
      replies.add(server.read());
    }
    return replies;
  }

  /** Describes each key whose value in the other server is not this one's. */
  Set<String> differences(ServerContents other) {
    Set<String> names = new TreeSet<>(values.keySet());
    names.addAll(other.values.keySet());
    Set<String> different = new TreeSet<>();
    for (String name : names) {
      String expected = values.getOrDefault(name, "absent");
      String actual = other.values.getOrDefault(name, "absent");
      if (!expected.equals(actual)) {
        different.add(name + ": " + abbreviate(actual) + " instead of " + abbreviate(expected));
      }
    }
    return different;
  }

  private static String abbreviate(String value) {
    return value.substring(0, Math.min(value.length(), MAX_SHOWN_CHARACTERS));
  }
}
