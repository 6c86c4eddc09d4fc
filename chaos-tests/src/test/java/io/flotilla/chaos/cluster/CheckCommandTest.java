package io.flotilla.chaos.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Launcher;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code flotilla check} against real nodes, as an operator applies its remedies. */
@Tag("cluster")
final class CheckCommandTest {
  /** These depend on the host, or fail on every cluster that {@code flotilla up} starts. */
  private static final String ACCEPTED = "zones,memory,disk,fsync,open-files,mappings,tls";

  @Test
  void remediesTakeEffectAndDeadNodeIsUnknown(@TempDir Path archive) throws IOException {
    try (ProcessCluster cluster = ProcessCluster.startStable(3, "--shards", "1")) {
      Launcher.Result fresh = cluster.flotilla("check");
      assertThat(fresh.exitCode()).as(fresh.output()).isEqualTo(7);
      assertThat(fresh.output())
          .containsPattern("zones +failure +n1,n2,n3 +shard 0 loses its quorum with host")
          .containsPattern("members +pass")
          .containsPattern("memory .* a heap of [1-9]")
          .containsPattern(
              "open-files .* the limit is [1-9]\\d+; the node needs 1\\d{4}, and maxclients")
          .containsPattern("tls +failure +n1,n2,n3 +tls.clients is off, tls.nodes is off")
          .containsPattern("passwords +failure +n1,n2,n3 +no password for 1 user")
          .containsPattern("token +pass")
          .containsPattern("backup +failure");

      assertThat(cluster.flotilla("archive", "start", archive.toString()).exitCode()).isZero();
      try (RespSocket client = new RespSocket(cluster.client(0).getPort(), TestTimeouts.WAIT)) {
        assertThat(client.call("CONFIG", "SET", "requirepass", "secret")).isEqualTo("+OK");
      }
      await()
          .untilAsserted(() -> {
            Launcher.Result fixed = cluster.flotilla("check", "--skip", ACCEPTED);
            assertThat(fixed.exitCode()).as(fixed.output()).isZero();
            assertThat(fixed.output()).containsPattern("fsync +skipped .* recent fsyncs took");
          });

      cluster.kill(2);
      assertThat(cluster.flotilla("check", "--skip", ACCEPTED).output())
          .containsPattern("health +failure +- +node n3 is unreachable")
          .containsPattern("clocks +unknown +n3 +unreachable")
          .containsPattern("passwords +unknown +n3 +unreachable");
    }
  }
}
