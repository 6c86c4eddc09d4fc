package io.flotilla.conformance;

import io.flotilla.testing.launch.LaunchedCluster;
import io.flotilla.testing.launch.Listener;
import io.flotilla.testing.launch.UpCluster;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * A Flotilla cluster started with {@code flotilla up} and removed on close.
 *
 * <p>The suite's client does not follow MOVED, so with one shard it connects to the leader. With
 * several shards it is patched to follow redirects and starts at any leader. Leaders must not
 * change, so the election timeout is longer than a busy host can stall a leader. In plain mode the
 * suite connects to a follower, so that every command is forwarded. With several shards, that node
 * may lead another shard.
 */
final class ClusterUnderTest implements ServerUnderTest {

  private static final Duration TIMEOUT = Duration.ofMinutes(3);

  private static final Pattern COORDINATED =
      Pattern.compile("(?m)^flotilla_transactions_(?:committed|validated_reads)_total\\S* (\\S+)$");

  private final UpCluster cluster;

  private ClusterUnderTest(UpCluster cluster) {
    this.cluster = cluster;
  }

  static ClusterUnderTest start(Path work, Mode mode, int nodes, int shards) {
    UpCluster cluster = UpCluster.temporary(work, nodes);
    cluster.setShards(shards);
    cluster.setPlainPorts(mode == Mode.PLAIN);
    cluster.set(LaunchedCluster.STABLE_LEADERS);
    cluster.set(Map.of("client.debug-command", "local"));
    cluster.setTimeout(TIMEOUT);
    try {
      cluster.start();
    } catch (RuntimeException e) {
      cluster.close();
      throw e;
    }
    return new ClusterUnderTest(cluster);
  }

  @Override
  public Endpoint endpoint() {
    Endpoint leader = leader();
    if (!cluster.hasPlainPorts()) {
      return leader;
    }
    int follower = (cluster.ports(Listener.CLIENT).indexOf(leader.port()) + 1) % cluster.nodes();
    return new Endpoint(leader.host(), cluster.port(follower, Listener.PLAIN));
  }

  /**
   * Returns the leader for the key of the suite's pipelining test, which bypasses the suite's
   * client and so cannot follow redirects.
   */
  private Endpoint leader() {
    List<String> replies = new ArrayList<>();
    for (int node = 0; node < cluster.nodes(); node++) {
      Endpoint endpoint = new Endpoint("127.0.0.1", cluster.port(node, Listener.CLIENT));
      String reply = endpoint.call("DEL k1");
      if (reply.startsWith(":")) {
        return endpoint;
      }
      replies.add(endpoint.port() + ": " + reply);
    }
    throw new ConformanceException("no node accepts writes: " + replies);
  }

  @Override
  public long coordinatedRequests() {
    long sum = 0;
    for (int node = 0; cluster.hasPlainPorts() && node < cluster.nodes(); node++) {
      URI uri = URI.create("http://" + cluster.address(node, Listener.HTTP) + "/metrics");
      try (InputStream in = uri.toURL().openStream()) {
        sum +=
            COORDINATED
                .matcher(new String(in.readAllBytes(), StandardCharsets.UTF_8))
                .results()
                .mapToLong(match -> (long) Double.parseDouble(match.group(1)))
                .sum();
      } catch (IOException e) {
        throw new ConformanceException("cannot read " + uri + ": " + e, e);
      }
    }
    return sum;
  }

  @Override
  public void close() {
    cluster.close();
  }
}
