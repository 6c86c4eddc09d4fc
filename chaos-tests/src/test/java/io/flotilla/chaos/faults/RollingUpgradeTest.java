package io.flotilla.chaos.faults;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.cluster.DirectoryArchive;
import io.flotilla.chaos.cluster.NodeProcesses;
import io.flotilla.chaos.cluster.Release;
import io.flotilla.chaos.ledger.IndexedDocuments;
import io.flotilla.chaos.ledger.LoadGenerator;
import io.flotilla.proto.admin.FinalizeUpgradeRequest;
import io.flotilla.proto.admin.FinalizeUpgradeResponse;
import io.flotilla.proto.admin.GetUpgradeRequest;
import io.flotilla.proto.admin.NodeProgram;
import io.flotilla.proto.admin.ShardVerification;
import io.flotilla.proto.admin.UpgradeStatus;
import io.flotilla.proto.admin.VerifyRequest;
import io.flotilla.proto.admin.VerifyVerdict;
import io.flotilla.testing.TestSeed;
import io.flotilla.testing.TestTimeouts;
import io.flotilla.testing.launch.Launcher;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Under load, a cluster of an earlier release is upgraded node by node, downgraded, upgraded again
 * and finalized. No acknowledged write is lost, mixed replicas have equal digests, and every node
 * finds all indexed documents. If the feature level rises, the earlier release must block
 * finalization, and refuse to start after it.
 */
@Tag("cluster")
final class RollingUpgradeTest {
  private static final int RELEASED_LEVEL = 6;
  private static final int SEARCH_LEVEL = 5;
  private static final int ARCHIVE_LEVEL = 4;
  private static final int NODES = 3;

  /** Frequent snapshots, so that each release loads and installs those of the other. */
  private static final Map<String, String> SETTINGS =
      Map.of("snapshot.every-entries", "300", "snapshot.keep-entries", "100");

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  private Path directory = Path.of("");

  /** Null if the earlier release has no search. */
  private @Nullable IndexedDocuments documents;

  @Test
  void lastReleaseNodesUpgradeAndDowngradeUntilFinalized() throws Exception {
    upgradeFrom("21c99064", RELEASED_LEVEL, false);
  }

  @Test
  @Tag("soak")
  void lastReleaseDowngradesUntilFinalizedAndKeepsItsArchive() throws Exception {
    upgradeFrom("21c99064", RELEASED_LEVEL, true);
  }

  @ParameterizedTest
  @CsvSource({"e28f21d, 2", "eaa9d8c9, 3", "7452437d, 4", "a4f52948, 5"})
  @Tag("soak")
  void wholeClusterDowngradesUntilFinalized(String release, int level) throws Exception {
    upgradeFrom(release, level, true);
  }

  private void upgradeFrom(String release, int previousLevel, boolean downgradeAll)
      throws Exception {
    Map<String, String> previous =
        Map.of("FLOTILLA_DIST", Release.distribution(release).toString(), "FLOTILLA_AOT", "off");
    Map<String, String> current = Map.of("FLOTILLA_DIST", Launcher.distribution().toString());
    try (NodeProcesses cluster =
            NodeProcesses.start(directory, NODES, SETTINGS, false, previous, Set.of());
        LoadGenerator generator = LoadGenerator.start(cluster.clients(), TestSeed.get())) {
      generator.awaitProgress(TestTimeouts.WAIT);
      documents = previousLevel >= SEARCH_LEVEL ? new IndexedDocuments(cluster.clients()) : null;
      DirectoryArchive archive =
          new DirectoryArchive(cluster, directory.resolve("archive"), current);
      boolean archives = downgradeAll && previousLevel >= ARCHIVE_LEVEL;
      if (archives) {
        await("the first base")
            .atMost(TestTimeouts.WAIT)
            .until(() ->
                archive.start(Duration.ofMinutes(1), Duration.ofSeconds(1)) && archive.sync());
      }

      roll(cluster, generator, current);
      int newLevel = upgradeStatus(cluster).getNewestLevel();
      assertThat(newLevel).isGreaterThanOrEqualTo(RELEASED_LEVEL);
      awaitNodeLevels(cluster, newLevel, newLevel, newLevel);
      if (downgradeAll) {
        roll(cluster, generator, previous);
        awaitNodeLevels(cluster, previousLevel, previousLevel, previousLevel);

        restart(cluster, generator, 0, current);
        restart(cluster, generator, 1, current);
      } else {
        restart(cluster, generator, 2, previous);
      }
      awaitNodeLevels(cluster, newLevel, newLevel, previousLevel);
      if (newLevel > previousLevel) {
        assertThat(finalizeUpgrade(cluster)).as("finalizing while n3 is not upgraded").isEmpty();
      }
      restart(cluster, generator, 2, current);
      assertThat(upgradeStatus(cluster).getFeatureLevel()).isEqualTo(previousLevel);
      await("all shards reach the new level")
          .atMost(TestTimeouts.WAIT)
          .until(() ->
              finalizeUpgrade(cluster)
                  .filter(done ->
                      done.getFeatureLevel() == newLevel && done.getShardsBehindCount() == 0)
                  .isPresent());
      generator.awaitProgress(TestTimeouts.WAIT);

      if (newLevel > previousLevel) {
        assertThat(cluster.terminate(0).get()).isPresent();
        int logged = cluster.log(0).length();
        cluster.start(0, previous);
        await("the previous release exits")
            .atMost(TestTimeouts.WAIT)
            .until(() -> !cluster.isRunning(0));
        assertThat(cluster.exitCode(0).orElseThrow()).isNotZero();
        assertThat(cluster.log(0).substring(logged)).contains("feature level " + newLevel);
        restart(cluster, generator, 0, current);
      }

      generator.stop();
      assertThat(generator.violations()).as(generator.summary()).isEmpty();
      if (archives) {
        assertHasNoGap(archive);
      }
    }
  }

  /**
   * Verification replays the logs that both releases uploaded, and compares them with the bases.
   */
  private static void assertHasNoGap(DirectoryArchive archive) {
    await("the last upload").atMost(TestTimeouts.WAIT).until(archive::sync);
    Launcher.Result result = archive.read("verify", List.of("--output", "json"));
    assertThat(result.exitCode()).as(result.output()).isZero();
    assertThat(result.output()).containsOnlyOnce("from_millis").doesNotContain("\"cause\"");
  }

  private void roll(NodeProcesses cluster, LoadGenerator generator, Map<String, String> release) {
    for (int node = 0; node < NODES; node++) {
      restart(cluster, generator, node, release);
    }
  }

  private void restart(
      NodeProcesses cluster, LoadGenerator generator, int node, Map<String, String> release) {
    assertThat(cluster.terminate(node).get()).isPresent();
    generator.awaitProgress(TestTimeouts.WAIT);
    if (documents != null) {
      documents.add();
    }
    cluster.start(node, release);
    cluster.awaitHealthy();
    if (documents != null) {
      documents.assertAllFound();
    }
    generator.awaitProgress(TestTimeouts.WAIT);
    // A leader change during the comparison leaves a group without a verdict.
    List<VerifyVerdict> verdicts =
        await("every replica reports its digest")
            .atMost(TestTimeouts.WAIT)
            .until(
                () -> verify(cluster),
                all -> !all.isEmpty() && !all.contains(VerifyVerdict.VERIFY_VERDICT_INCOMPLETE));
    assertThat(verdicts).containsOnly(VerifyVerdict.VERIFY_VERDICT_AGREE);
  }

  private static List<VerifyVerdict> verify(Cluster cluster) {
    return cluster
        .tryCall(TestTimeouts.WAIT, admin -> admin.verify(VerifyRequest.getDefaultInstance()))
        .stream()
        .flatMap(all -> Stream.concat(all.getShardsList().stream(), Stream.of(all.getMetadata())))
        .map(ShardVerification::getVerdict)
        .toList();
  }

  private static void awaitNodeLevels(Cluster cluster, Integer... levels) {
    await("the nodes report their feature levels")
        .atMost(TestTimeouts.WAIT)
        .untilAsserted(() ->
            assertThat(upgradeStatus(cluster).getNodesList())
                .extracting(NodeProgram::getFeatureLevel)
                .containsExactlyInAnyOrder(levels));
  }

  private static UpgradeStatus upgradeStatus(Cluster cluster) {
    return await("a node reports the upgrade status")
        .atMost(TestTimeouts.WAIT)
        .until(
            () ->
                cluster.tryCall(
                    Cluster.CALL_TIMEOUT,
                    admin -> admin.getUpgrade(GetUpgradeRequest.getDefaultInstance())),
            Optional::isPresent)
        .orElseThrow();
  }

  private static Optional<FinalizeUpgradeResponse> finalizeUpgrade(Cluster cluster) {
    return cluster.tryCall(
        TestTimeouts.WAIT,
        admin -> admin.finalizeUpgrade(FinalizeUpgradeRequest.getDefaultInstance()));
  }
}
