package io.flotilla.chaos.amplification;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.amplification.DrainingClient.Outcome;
import io.flotilla.testing.amplification.Case;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;

/**
 * Database 0 at the plain ports of a cluster with three shards. Keys lose their hash tag, and every
 * script and transaction runs across shards.
 */
record AcrossShards(PlainPorts ports) implements Entrance {
  static final int SHARDS = 3;

  /** Writes one key of each shard. */
  static final List<String> WRITE_TO_ALL = List.of("MSET", "a", "1", "b", "1", "c", "1");

  static AcrossShards of(SmallHeapCluster cluster) {
    PlainPorts ports = cluster.plain(0);
    List<String> setting = List.of("CONFIG", "SET", "flotilla-undeclared-keys", "yes");
    assertThat(ports.sendOnce(List.of(setting, WRITE_TO_ALL)).error()).isNull();
    return new AcrossShards(ports);
  }

  @Override
  public InetSocketAddress address() {
    return ports.address();
  }

  @Override
  public int database() {
    return 0;
  }

  @Override
  public List<String> adapt(List<String> command) {
    return command.stream().map(argument -> argument.replace(Case.TAG, "a:")).toList();
  }

  @Override
  public void load(List<List<String>> commands) {
    ports.load(commands.stream().map(this::adapt).toList());
  }

  @Override
  public Outcome send(List<List<String>> requests) {
    List<List<String>> adapted = new ArrayList<>();
    for (List<String> request : requests) {
      adapted.add(adapt(request));
      if (request.equals(List.of("MULTI"))) {
        adapted.add(WRITE_TO_ALL);
      }
    }
    return ports.send(adapted);
  }
}
