package io.flotilla.bench;

import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.HashSlot;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.stream.IntStream;

/** Those of a load's keys that the server at a port serves. */
record ServedKeys(int port, List<String> keys) {
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  /** In a line of CLUSTER NODES. */
  private static final int FIRST_SLOTS_WORD = 8;

  /** Of a cluster one for each master that has any. */
  static List<ServedKeys> of(Target target, int count) throws IOException {
    List<String> keys = IntStream.range(0, count).mapToObj(Load::key).toList();
    if (!target.clustered()) {
      return List.of(new ServedKeys(target.port(), keys));
    }
    try (RespConnection connection = new RespConnection(target.port(), PATIENCE)) {
      return divide(connection.call("CLUSTER", "NODES"), keys);
    }
  }

  static List<ServedKeys> divide(String clusterNodes, List<String> keys) {
    List<ServedKeys> servers = new ArrayList<>();
    for (String line : clusterNodes.lines().toList()) {
      String[] words = line.split(" ", -1);
      BitSet slots = new BitSet();
      for (int i = FIRST_SLOTS_WORD; i < words.length; i++) {
        String[] ends = words[i].split("-", -1);
        slots.set(Integer.parseInt(ends[0]), Integer.parseInt(ends[ends.length - 1]) + 1);
      }
      List<String> own =
          keys.stream().filter(key -> slots.get(HashSlot.of(Ascii.bytes(key)))).toList();
      if (!own.isEmpty()) {
        String address = words[1].substring(0, words[1].indexOf('@'));
        servers.add(
            new ServedKeys(Integer.parseInt(address.substring(address.lastIndexOf(':') + 1)), own));
      }
    }
    return servers;
  }
}
