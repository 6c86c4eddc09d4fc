package io.flotilla.bench.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.bench.server.BenchException;
import io.flotilla.bench.server.RedisTarget;
import io.flotilla.bench.server.Subprocesses;
import io.flotilla.bench.server.Workspace;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.redis.RespSocket;
import java.io.IOException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Checks against a real redis-server that the mixed load sends the right commands and counts them
 * correctly.
 */
@Tag("slow")
final class PipelineLoadTest {
  @BeforeEach
  void installed() {
    assumeTrue(Subprocesses.isInstalled("redis-server"), "redis-server is not installed");
  }

  @Test
  void mixedLoadSendsEqualReadsAndWrites() throws IOException {
    try (Workspace workspace = new Workspace();
        RedisTarget redis = RedisTarget.noPersistence(workspace);
        RespSocket probe = new RespSocket(redis.port(), TestTimeouts.WAIT)) {
      Load load = new Load(Load.Kind.MIXED, 10, 16, 50);
      Sample sample = PipelineLoad.run(redis, load, 10_000);
      assertThat(sample.perSecond()).isPositive();
      assertThat(sample.p50Millis()).isPositive().isLessThanOrEqualTo(sample.p99Millis());
      String stats = probe.call("INFO", "commandstats");
      assertThat(stats).contains("cmdstat_set:calls=5000,").contains("cmdstat_get:calls=5000,");
      assertThat(probe.call("DBSIZE")).isEqualTo(":50");
    }
  }

  @Test
  void readsOfFilledClusterFindKeysOnAllMasters() throws IOException {
    try (Workspace workspace = new Workspace();
        RedisTarget cluster = RedisTarget.cluster(workspace, 0)) {
      LoadRunner.fillAllSlots(cluster, 1_000);

      Sample sample = PipelineLoad.run(cluster, new Load(Load.Kind.GET, 6, 16, 1_000), 9_600);

      assertThat(sample.cpuMicros()).isFinite();
      assertThat(ServedKeys.of(cluster, 1_000)).hasSize(3);
      for (ServedKeys master : ServedKeys.of(cluster, 1_000)) {
        try (RespSocket probe = new RespSocket(master.port(), TestTimeouts.WAIT)) {
          assertThat(probe.call("DBSIZE")).isEqualTo(":" + master.keys().size());
          assertThat(LookupStats.parse(probe.call("INFO", "stats")).misses()).isZero();
        }
      }
    }
  }

  @Test
  void publishLoadHasASubscriber() throws IOException {
    try (Workspace workspace = new Workspace();
        RedisTarget redis = RedisTarget.noPersistence(workspace);
        BackgroundSubscriber subscriber = new BackgroundSubscriber(redis.port(), Load.key(0));
        RespSocket probe = new RespSocket(redis.port(), TestTimeouts.WAIT)) {
      PipelineLoad.run(redis, new Load(Load.Kind.PUBLISH, 5, 16, 1), 1_600);

      subscriber.requireConnected();
      assertThat(probe.call("INFO", "commandstats")).contains("cmdstat_publish:calls=1600,");
      assertThat(probe.call("PUBLISH", Load.key(0), "x")).isEqualTo(":1");
    }
  }

  @Test
  void errorReplyAbortsRun() throws IOException {
    try (Workspace workspace = new Workspace();
        RedisTarget redis = RedisTarget.noPersistence(workspace);
        RespSocket probe = new RespSocket(redis.port(), TestTimeouts.WAIT)) {
      probe.call("RPUSH", "key:000000000000", "x");
      assertThatThrownBy(() -> PipelineLoad.run(redis, new Load(Load.Kind.GET, 5, 16, 1), 1_000))
          .isInstanceOf(BenchException.class)
          .hasMessageContaining("WRONGTYPE");
    }
  }
}
