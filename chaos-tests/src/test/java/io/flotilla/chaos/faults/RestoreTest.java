package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.cluster.ProcessCluster;
import io.flotilla.testing.launch.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.params.SetParams;

/**
 * A backup of a three-shard cluster restores completely into a two-shard cluster, and invalid
 * restores are rejected.
 */
@Tag("cluster")
final class RestoreTest {
  private static final int REJECTED = 1;
  private static final int BAD_FILE = 12;

  @Test
  void backupRestoresIntoNewClusterOrSelectedKeys(@TempDir Path directory) throws Exception {
    Path dump = directory.resolve("backup.rdb");
    try (ProcessCluster cluster = ProcessCluster.startStable(3, "--shards", "3")) {
      cluster.run(() -> {
        cluster.awaitSettled();
        try (RedisClusterClient client = BackupTest.client(cluster)) {
          BackupTest.fill(client);
          client.set("session", "mine", SetParams.setParams().px(3_600_000));
          runCli(cluster, 0, "config", "set", "hash-max-listpack-entries", "77");
          runCli(cluster, 0, "backup", dump.toString());

          client.del("key:17", "list");
          client.set("key:18", "newer");
          assertThat(runCli(cluster, REJECTED, "restore", dump.toString()))
              .contains("--existing")
              .contains("Nothing was loaded");
          runCli(cluster, 0, "restore", dump.toString(), "--match", "key:1*", "--existing", "skip");
          assertThat(client.get("key:17")).isEqualTo("value:17");
          assertThat(client.get("key:18")).isEqualTo("newer");
          assertThat(client.exists("list")).as("it does not match the pattern").isFalse();
        }
      });
    }
    try (ProcessCluster cluster =
        ProcessCluster.startStable(2, "--shards", "2", "--replicas", "2")) {
      cluster.run(() -> {
        cluster.awaitSettled();
        assertCorruptFilesAreRejected(cluster, dump, directory);
        assertThat(runCli(cluster, 0, "restore", dump.toString(), "--ttl", "drop"))
            .as("the one that was set above, and the two that a new cluster has")
            .contains("3 settings");
        try (RedisClusterClient client = BackupTest.client(cluster)) {
          BackupTest.assertFilled(client);
          assertThat(client.pttl("session")).isEqualTo(-1);
          assertThat(runCli(cluster, 0, "config", "get", "hash-max-listpack-entries"))
              .contains("77");
          client.flushAll();
        }
        restoreFromPipe(cluster, dump);
        try (RedisClusterClient client = BackupTest.client(cluster)) {
          BackupTest.assertFilled(client);
          assertThat(client.pttl("session")).isBetween(1L, 3_600_000L);
        }
        cluster.assertReplicasAgree();
      });
    }
  }

  private static String runCli(ProcessCluster cluster, int exitCode, String... args) {
    Launcher.Result result = cluster.flotilla(args);
    System.out.println(result.output());
    assertThat(result.exitCode()).as(result.output()).isEqualTo(exitCode);
    return result.output();
  }

  private static void assertCorruptFilesAreRejected(
      ProcessCluster cluster, Path dump, Path directory) throws IOException {
    byte[] whole = Files.readAllBytes(dump);
    Path half = Files.write(directory.resolve("half.rdb"), Arrays.copyOf(whole, whole.length / 2));
    runCli(cluster, BAD_FILE, "restore", half.toString());
    whole[whole.length / 2] ^= 1;
    Path flipped = Files.write(directory.resolve("flipped.rdb"), whole);
    runCli(cluster, BAD_FILE, "restore", flipped.toString());
    try (RedisClusterClient client = BackupTest.client(cluster)) {
      assertThat(client.dbSize()).isZero();
    }
  }

  private static void restoreFromPipe(ProcessCluster cluster, Path dump) throws Exception {
    Path output = cluster.directory().resolve("restore.out");
    Process process =
        new ProcessBuilder(
                "/bin/sh",
                "-c",
                "cat \"$1\" | \"$0\" restore -",
                Launcher.path().toString(),
                dump.toString())
            .directory(cluster.directory().toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    assertThat(process.waitFor(5, TimeUnit.MINUTES)).isTrue();
    assertThat(process.exitValue()).as(Files.readString(output)).isZero();
    Launcher.Result again = cluster.flotilla("restore", "-");
    assertThat(again.exitCode()).as("a pipe into a cluster with keys").isEqualTo(REJECTED);
    assertThat(Objects.requireNonNull(again.output())).contains("Save the backup to a file");
  }
}
