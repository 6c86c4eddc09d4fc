package io.flotilla.node.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Fills the volumes of nodes with one shard, and deletes data from them. */
@Tag("cluster")
@SuppressWarnings("NullAway.Init") // Each test starts its own nodes.
final class SmallVolumeTest {
  private static final long MIB = 1 << 20;

  /** The rule of docs/production.md#disk. */
  private static final long RULE_BYTES_PER_SHARD = 512 * MIB;

  private static final int RULE_BYTES_PER_DATA_BYTE = 5;

  private static final String VALUE = randomText(900_000);

  @TempDir Path directory;

  private final List<SmallVolume> volumes = new ArrayList<>();
  private NodesInProcess nodes;
  private RespSocket client;

  private static String randomText(int length) {
    byte[] bytes = new byte[length / 4 * 3];
    new Random(TestSeed.get()).nextBytes(bytes);
    return Base64.getEncoder().encodeToString(bytes);
  }

  private void create(int count, long volumeBytes) {
    nodes = new NodesInProcess(directory, count).with("cluster.shards", "1");
    nodes.withStableLeaders().withPlainPorts();
    for (String name : nodes.names()) {
      volumes.add(new SmallVolume(nodes.directory(name), volumeBytes));
      nodes.mount(name, volumes.getLast());
    }
  }

  private void start() throws InterruptedException {
    nodes.startAll();
    int port = nodes.port("n1", "plain");
    client =
        await().ignoreExceptions().until(() -> new RespSocket(port, TestTimeouts.WAIT), c -> true);
  }

  @AfterEach
  void stop() throws IOException {
    client.close();
    nodes.close();
    assertThat(nodes.halted()).isNull();
  }

  @Test
  void largeWritesStayWithinTheDiskRule() throws Exception {
    int keys = 20;
    long ruleBytes = RULE_BYTES_PER_SHARD + (long) RULE_BYTES_PER_DATA_BYTE * keys * VALUE.length();
    create(1, 100 * ruleBytes); // The rule must hold without the help of a low disk.
    start();

    for (int i = 0; i < 800; i++) {
      assertThat(client.call("SET", "key" + i % keys, VALUE)).isEqualTo("+OK");
      assertThat(volumes.getFirst().usedBytes()).as("after write %s", i).isLessThan(ruleBytes);
    }
    assertThat(volumes.getFirst().peakBytes())
        .as("the log between snapshots")
        .isGreaterThan(256 * MIB);
  }

  /** No snapshot becomes due here, and the state shrinks too little to cause one. */
  @Test
  void writesResumeOnEveryReplicaAfterADelete() throws Exception {
    long volumeBytes = 96 * MIB;
    create(3, volumeBytes);
    start();
    int stored = fill(volumeBytes);

    for (int i = 2; i < stored; i++) {
      assertThat(client.call("DEL", "key" + i)).isEqualTo(":1");
    }

    await().until(() -> client.call("SET", "later", "1"), "+OK"::equals);
    for (String name : nodes.names()) {
      await().until(() -> !nodes.node(name).health().isLowOnDisk());
    }
    assertThat(volumes).allMatch(volume -> volume.peakBytes() < volumeBytes);
    client.close();
    nodes.names().forEach(nodes::stop);
    start();
    assertThat(client.call("DBSIZE")).isEqualTo(":3");
    assertThat(client.call("GET", "key1").equals(VALUE)).isTrue();
  }

  /** Writes new keys until one is rejected, and returns their number. */
  private int fill(long volumeBytes) throws IOException {
    for (int i = 0; i < volumeBytes / VALUE.length(); i++) {
      // A real volume's last tenth takes longer to fill than the node takes to notice.
      for (SmallVolume volume : volumes) {
        long before = volume.measurements();
        if (volume.usedBytes() > 0.88 * volumeBytes) {
          await().until(() -> volume.measurements() > before + 1);
        }
      }
      String reply = client.call("SET", "key" + i, VALUE);
      if (!reply.equals("+OK")) {
        assertThat(reply).startsWith("-MISCONF");
        return i;
      }
    }
    throw new AssertionError("the volume never became full");
  }
}
