package io.flotilla.cli.follow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.flotilla.cli.redis.Connector;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.RedisUrl;
import io.flotilla.cli.redis.SentinelOptions;
import io.flotilla.proto.follow.SourceValue;
import io.flotilla.proto.follow.SyncKeysRequest;
import io.flotilla.testing.redis.RedisProcess;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Scans several pages of a redis-server into a fake node. */
final class FullScanTest {
  private static final int KEYS = 9_000;
  private static final DatabaseMapping MAPPING = new DatabaseMapping(List.of(), false, true);
  private static final FollowOptions OPTIONS =
      new FollowOptions(
          MAPPING,
          List.of(),
          false,
          Duration.ZERO,
          false,
          false,
          "",
          false,
          false,
          Set.of(),
          Confirmation.NONE);

  private final FakeFollowNode node = new FakeFollowNode();
  private final FollowTarget target = new FollowTarget(node::connect);
  private final RedisProcess redis;
  private final RedisSource source;
  private final KeyCopier copier;
  private FullScan scan;

  FullScanTest(@TempDir Path directory) throws IOException {
    redis = RedisProcess.start(directory);
    RedisUrl url = RedisUrl.parse("redis://127.0.0.1:" + redis.port());
    source = new RedisSource(new Connector(url, null, new SentinelOptions("", ""), "source"));
    source
        .connection(url.address())
        .call(
            "EVAL",
            "for i = 1, ARGV[1] do redis.call('SET', i, i) end redis.call('MOVE', 1, 1)",
            "0",
            "" + KEYS);
    source.refresh();
    PendingChanges changes = new PendingChanges(MAPPING, 1 << 20, Map.of());
    copier = new KeyCopier(source, target, OPTIONS, changes, new Problems(warning -> {}));
    scan = new FullScan(source, target, copier, MAPPING, List.of());
  }

  @BeforeAll
  static void requireRedis() {
    assumeTrue(RedisProcess.isInstalled(), "redis-server is not installed");
  }

  @AfterEach
  void close() {
    source.close();
    redis.close();
    target.close();
    node.close();
  }

  @Test
  void firstCopyIsABulkLoadWithOneSnapshot() throws IOException {
    scan.start(/* targetIsEmpty= */ true);
    finishScan();
    scan.addCleanup();
    finishScan();

    assertThat(storedKeys()).isEqualTo(KEYS);
    assertThat(node.stored)
        .allMatch(SyncKeysRequest::getBulk)
        .noneMatch(SyncKeysRequest::getCompareBefore);
    assertThat(node.snapshots).isOne();
  }

  @ParameterizedTest
  @CsvSource({"10, 0", "15, 2"})
  void comparisonEndsWithASnapshotOnlyIfItWroteManyKeys(int percent, int snapshots)
      throws IOException {
    node.differentPercent = percent;
    for (int i = 0; i < 2; i++) {
      scan.start(/* targetIsEmpty= */ false);
      finishScan();
    }

    assertThat(node.snapshots).isEqualTo(snapshots);
  }

  @Test
  void failedPageIsRepeatedUnderANewFence() throws IOException {
    node.failingBatch = 2;
    scan.start(/* targetIsEmpty= */ true);
    assertThatThrownBy(this::finishScan).hasMessageContaining("no leader");
    assertThat(node.snapshots).isZero();

    source.disconnect();
    finishScan();

    assertThat(storedKeys()).isEqualTo(KEYS);
    assertThat(node.stored.getLast().getFence()).isNotEqualTo(node.stored.getFirst().getFence());
    assertThat(node.snapshots).isOne();
  }

  @Test
  void changesAreBulkOnlyUntilTheLoadEnds() throws IOException {
    scan.start(/* targetIsEmpty= */ true);
    while (scan.isRunning()) {
      scan.advance(() -> true);
    }

    assertThat(sendChange().getBulk()).isTrue();
    scan.endLoad();
    assertThat(sendChange().getBulk()).isFalse();
  }

  @Test
  void nextSliceContinuesTheWindow() throws IOException {
    copyPartOfAWindow();

    finishScan();

    assertThat(storedKeys()).isEqualTo(KEYS);
    assertThat(node.stored.stream().mapToInt(SyncKeysRequest::getValuesCount).sum())
        .isEqualTo(KEYS);
  }

  @Test
  void checkpointDoesNotPassAnUnfinishedWindow() throws IOException {
    copyPartOfAWindow();

    scan = new FullScan(source, target, copier, MAPPING, scan.remaining());
    finishScan();

    assertThat(storedKeys()).isEqualTo(KEYS);
  }

  @Test
  void newScanDiscardsTheWindow() throws IOException {
    copyPartOfAWindow();
    node.stored.clear();

    scan.start(/* targetIsEmpty= */ false);
    finishScan();

    assertThat(storedKeys()).isEqualTo(KEYS);
  }

  private void copyPartOfAWindow() throws IOException {
    scan.start(/* targetIsEmpty= */ true);
    while (node.stored.isEmpty()) {
      scan.advance(node.stored::isEmpty);
    }
    assertThat(storedKeys()).isLessThan(KEYS / 2);
  }

  private SyncKeysRequest sendChange() throws IOException {
    try (SyncPipeline pipeline = scan.newPipeline()) {
      pipeline.send(SyncKeysRequest.getDefaultInstance(), 0, response -> {});
    }
    return node.stored.getLast();
  }

  private void finishScan() throws IOException {
    while (scan.isRunning()) {
      scan.advance(() -> true);
      scan.endLoad();
    }
  }

  private long storedKeys() {
    return node.stored.stream()
        .flatMap(batch -> batch.getValuesList().stream())
        .filter(value -> !value.getPayload().isEmpty())
        .map(SourceValue::getKey)
        .distinct()
        .count();
  }
}
