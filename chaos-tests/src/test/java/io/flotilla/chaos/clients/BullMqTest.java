package io.flotilla.chaos.clients;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.chaos.cluster.ProcessCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs BullMQ, an unmodified third-party application with dozens of long scripts that use
 * undeclared keys, cjson and cmsgpack, plus blocking pops and transactions. When its shard's leader
 * dies, no job may be lost, and none may run again unless BullMQ marked it as stalled.
 */
@Tag("cluster")
@Tag("soak")
final class BullMqTest {
  private static final String BULLMQ = "bullmq@6.9.0";
  private static final String IOREDIS = "ioredis@6.2.0";
  private static final Path APPLICATION = Path.of("src/test/resources/bullmq/jobs.js");

  /** The shard that owns the application's hash tag. */
  private static final int SHARD = 0;

  @Test
  void allJobTypesSurviveLeaderFailure(@TempDir Path directory) throws Exception {
    NodeJs.install(directory, BULLMQ, IOREDIS);
    Files.copy(APPLICATION, directory.resolve("jobs.js"));
    try (ProcessCluster cluster = ProcessCluster.start(3, "--shards", "3")) {
      cluster.run(() -> {
        cluster.awaitSettled();
        runJobsThroughFailover(cluster, directory.resolve("jobs.out"));
        cluster.up();
        cluster.awaitHealthy();
        cluster.assertReplicasAgree();
      });
    }
  }

  private static void runJobsThroughFailover(ProcessCluster cluster, Path output) throws Exception {
    List<String> command = new ArrayList<>(List.of("node", "jobs.js"));
    cluster.clients().forEach(address -> command.add(Integer.toString(address.getPort())));
    Process application = NodeJs.start(command, output);
    try {
      await()
          .atMost(NodeJs.TIMEOUT)
          .until(() -> !application.isAlive() || Files.readAllLines(output).contains("working"));
      cluster.kill(cluster.leaderOf(SHARD));
      application.getOutputStream().close();

      assertThat(NodeJs.succeeds(application)).as(Files.readString(output)).isTrue();
      assertThat(Files.readString(output)).contains("none lost").doesNotContain("user_script");
    } finally {
      application.destroyForcibly();
      System.out.println(Files.readString(output));
    }
  }
}
