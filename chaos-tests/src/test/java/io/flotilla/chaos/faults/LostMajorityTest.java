package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.RedisClusterClient;

/**
 * Two of three nodes are lost permanently. The survivor serves alone with all acknowledged writes,
 * two empty nodes replace the lost ones, and the lost nodes cannot rejoin if they return.
 */
@Tag("cluster")
final class LostMajorityTest {
  private static final int REJECTED = 1;
  private static final int KEYS = 500;

  @Test
  void survivorServesAndLostNodesCannotRejoin(@TempDir Path directory) throws Exception {
    try (ProcessCluster cluster = ProcessCluster.startStable(3, "--shards", "2")) {
      cluster.run(() -> {
        cluster.awaitSettled();
        write(cluster, 0);
        // With a changed setting, recovery replaces the metadata log with a snapshot.
        assertThat(cluster.flotilla("config", "set", "maxmemory", "1gb").exitCode()).isZero();
        assertThat(recover(cluster, "--yes").output()).contains("another process uses it");
        cluster.kill(0);
        Launcher.Result early = recover(cluster, "--yes");
        assertThat(early.exitCode()).as(early.output()).isEqualTo(REJECTED);
        assertThat(early.output()).contains("is reachable").contains("Nothing was changed");
        cluster.up();
        cluster.awaitSettled();

        cluster.kill(List.of(0, 1, 2));
        for (int lost = 1; lost <= 2; lost++) {
          copy(cluster.directoryOf(lost).resolve("data"), directory.resolve("n" + lost));
          cluster.wipe(lost);
        }
        Launcher.Result dryRun = recover(cluster);
        System.out.println(dryRun.output());
        assertThat(dryRun.exitCode()).isEqualTo(REJECTED);
        assertThat(dryRun.output()).contains("Shard 0 ends at ").contains("--yes");
        Launcher.Result done = recover(cluster, "--yes");
        System.out.println(done.output());
        assertThat(done.exitCode()).isZero();

        cluster.flotilla("up", "--timeout", "90s"); // the two empty nodes wait to be added
        read(cluster, 0);
        write(cluster, KEYS);
        for (String lost : List.of("n2", "n3")) {
          Launcher.Result replaced = cluster.flotilla("node", "replace", lost);
          assertThat(replaced.exitCode()).as(replaced.output()).isZero();
        }
        cluster.awaitHealthy();
        read(cluster, 0);
        read(cluster, KEYS);
        cluster.assertReplicasAgree();

        cluster.kill(List.of(1, 2));
        for (int lost = 1; lost <= 2; lost++) {
          Files.move(cluster.directoryOf(lost).resolve("data"), directory.resolve("new" + lost));
          copy(directory.resolve("n" + lost), cluster.directoryOf(lost).resolve("data"));
        }
        cluster.flotilla("up", "--timeout", "90s");
        for (int lost = 1; lost <= 2; lost++) {
          int node = lost;
          Awaitility.await("the lost nodes log that they are retired")
              .until(() -> cluster.log(node).contains("retired"));
        }
      });
    }
  }

  private static Launcher.Result recover(ProcessCluster cluster, String... options) {
    return cluster.flotilla(
        Stream.concat(
                Stream.of(
                    "unsafe-recover",
                    "--config",
                    cluster.directoryOf(0).resolve("node.yaml").toString()),
                Stream.of(options))
            .toArray(String[]::new));
  }

  private static void write(ProcessCluster cluster, int from) {
    try (RedisClusterClient client = BackupTest.client(cluster)) {
      for (int i = from; i < from + KEYS; i++) {
        client.set("key:" + i, "value:" + i);
      }
    }
  }

  private static void read(ProcessCluster cluster, int from) {
    try (RedisClusterClient client = BackupTest.client(cluster)) {
      for (int i = from; i < from + KEYS; i++) {
        assertThat(client.get("key:" + i)).isEqualTo("value:" + i);
      }
    }
  }

  private static void copy(Path from, Path to) throws IOException {
    try (Stream<Path> files = Files.walk(from)) {
      for (Path file : files.toList()) {
        Path target = to.resolve(from.relativize(file).toString());
        if (Files.isDirectory(file)) {
          Files.createDirectories(target);
        } else {
          Files.copy(file, target);
        }
      }
    }
  }
}
