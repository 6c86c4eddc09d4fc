package io.flotilla.chaos.archive;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.testing.redis.RespFrame;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Reads all keys in a form that does not depend on their encodings or shards. */
final class ClusterContents {
  private static final int DATABASES = 16;
  private static final int MAX_SHOWN_CHARS = 200;

  private final RespSocket client;

  private ClusterContents(RespSocket client) {
    this.client = client;
  }

  /** Returns each key's type, expiration time and value, by its database and name. */
  static Map<String, String> of(LocalCluster cluster) throws IOException {
    try (RespSocket client = cluster.connect()) {
      return new ClusterContents(client).read();
    }
  }

  private Map<String, String> read() throws IOException {
    Map<String, String> keys = new TreeMap<>();
    for (int database = 0; database < DATABASES; database++) {
      call("SELECT", Integer.toString(database));
      for (String key : call("KEYS", "*")) {
        String type = call("TYPE", key).getFirst();
        String value = type + call("PEXPIRETIME", key) + value(type, key);
        keys.put(database + " " + key, abbreviated(value));
      }
    }
    return keys;
  }

  private static String abbreviated(String value) {
    return value.substring(0, Math.min(value.length(), MAX_SHOWN_CHARS)) + " #" + value.hashCode();
  }

  private List<String> value(String type, String key) throws IOException {
    return switch (type) {
      case "+string" -> call("GET", key);
      case "+list" -> call("LRANGE", key, "0", "-1");
      case "+set" -> call("SMEMBERS", key).stream().sorted().toList();
      case "+zset" -> call("ZRANGE", key, "0", "-1", "WITHSCORES");
      case "+stream" -> call("XRANGE", key, "-", "+");
      case "+hash" -> fields(key);
      default -> call("DUMP", key);
    };
  }

  private List<String> fields(String key) throws IOException {
    List<String> fields = new ArrayList<>();
    for (String field : call("HKEYS", key).stream().sorted().toList()) {
      fields.add(
          field + call("HGET", key, field) + call("HPEXPIRETIME", key, "FIELDS", "1", field));
    }
    return fields;
  }

  private List<String> call(String... command) throws IOException {
    client.write(command);
    client.flush();
    return flattened(client.readFrame());
  }

  private static List<String> flattened(RespFrame reply) {
    assertThat(reply.type()).as(reply.header()).isNotEqualTo('-');
    return reply.type() == '*'
        ? reply.elements().stream().flatMap(each -> flattened(each).stream()).toList()
        : List.of(reply.text());
  }
}
