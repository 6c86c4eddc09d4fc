package io.flotilla.bench.load;

import io.flotilla.bench.server.Target;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;

/** The subset of a load's keys that the server on a port owns. */
record ServedKeys(int port, List<String> keys) {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** Index of the first slot range in a CLUSTER NODES line. */
  private static final int FIRST_SLOTS_FIELD = 8;

  /** Returns the keys by server. In a cluster, there is one entry per master that owns any. */
  static List<ServedKeys> of(Target target, int count) throws IOException {
    List<String> keys = IntStream.range(0, count).mapToObj(Load::key).toList();
    if (!target.clustered()) {
      return List.of(new ServedKeys(target.port(), keys));
    }
    try (RespSocket connection = new RespSocket(target.port(), TIMEOUT)) {
      return divide(connection.call("CLUSTER", "NODES"), keys);
    }
  }

  /** Writes each key once. */
  void fill() throws IOException {
    String value = "x".repeat(Load.VALUE_BYTES);
    try (DataSet.Pipe pipe = new DataSet.Pipe(port)) {
      for (String key : keys) {
        pipe.send("SET", key, value);
      }
      pipe.drain();
    }
  }

  static List<ServedKeys> divide(String clusterNodes, List<String> keys) {
    List<ServedKeys> servers = new ArrayList<>();
    for (String line : clusterNodes.lines().toList()) {
      String[] fields = line.split(" ", -1);
      BitSet slots = new BitSet();
      for (int i = FIRST_SLOTS_FIELD; i < fields.length; i++) {
        String[] ends = fields[i].split("-", -1);
        slots.set(Integer.parseInt(ends[0]), Integer.parseInt(ends[ends.length - 1]) + 1);
      }
      List<String> own =
          keys.stream().filter(key -> slots.get(HashSlot.of(Ascii.bytes(key)))).toList();
      if (!own.isEmpty()) {
        String address = fields[1].substring(0, fields[1].indexOf('@'));
        servers.add(
            new ServedKeys(Integer.parseInt(address.substring(address.lastIndexOf(':') + 1)), own));
      }
    }
    return servers;
  }
}
