package io.flotilla.node.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.flotilla.proto.archive.BaseManifest;
import io.flotilla.testing.TestScale;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class ArchiveRetentionTest {
  private static final long HOUR = Duration.ofHours(1).toMillis();
  private static final long DAY = 24 * HOUR;

  private final ArchiveHistory archive = new ArchiveHistory();

  @Test
  void keepsTheNewestExpiredBaseAndEverythingAfterIt() throws IOException {
    archive.days(2);
    Set<String> before = archive.keys();
    String currentRecord = archive.changeMetadata();
    List<Long> kept = archive.days(4);
    Set<String> all = archive.keys();

    assertThat(run(3 * DAY + HOUR)).isEqualTo(before.size());

    assertThat(archive.recoverableBases()).isEqualTo(kept);
    assertThat(archive.keys())
        .contains(currentRecord)
        .doesNotContainAnyElementsOf(before)
        .hasSize(all.size() - before.size());
    assertThat(run(3 * DAY + HOUR)).isZero();
  }

  @Test
  void discardedBaseWithNewerMetadataExpiresNoBaseThatIsAheadOfIt() throws IOException {
    BaseManifest.Builder discarded = archive.beginBase().toBuilder();
    discarded.getMetadataBuilder().setVersion(1000);
    archive.completeBase(discarded.build());
    archive.advance(DAY);
    archive.uploadLogs();
    List<Long> live = archive.days(2);

    run(2 * DAY + HOUR);

    assertThat(archive.recoverableBases()).containsAll(live);
  }

  @Test
  void outageNeverExpiresTheLastBase() throws IOException {
    long last = archive.days(3).getLast();
    archive.advance(100 * DAY);
    archive.uploadLogs();

    run(DAY);

    assertThat(archive.recoverableBases()).containsExactly(last);
  }

  @Test
  void damagedBasesDoNotReplaceAUsableOne() throws IOException {
    List<Long> bases = archive.days(4);
    archive.delete(ArchiveHistory.KEYS.part(bases.get(2), "g0", 1));
    archive.put(ArchiveHistory.KEYS.manifest(bases.get(3)), new byte[20]);

    run(HOUR);

    assertThat(archive.recoverableBases()).containsExactly(bases.get(1));
  }

  @Test
  void damagedBasesExpireBeforeAUsableOne() throws IOException {
    List<Long> bases = archive.days(3);
    archive.delete(ArchiveHistory.KEYS.part(bases.get(0), "g0", 1));
    archive.put(ArchiveHistory.KEYS.manifest(bases.get(1)), new byte[20]);

    run(HOUR);

    assertThat(archive.storedBases()).containsExactly(bases.get(2));
  }

  @Test
  void logOfARemovedShardExpiresWithTheLastBaseThatNeedsIt() throws IOException {
    archive.days(1);
    archive.addShard();
    archive.uploadLogs();
    archive.removeShard("g2");
    archive.days(1);

    run(DAY + 12 * HOUR);
    assertThat(archive.list(ArchiveHistory.KEYS.log("g2"))).isNotEmpty();

    run(HOUR);
    assertThat(archive.list(ArchiveHistory.KEYS.log("g2"))).isEmpty();
  }

  @Test
  void incompleteBaseStaysUntilItIsIdleAndSuperseded() throws IOException {
    long slow = archive.beginBase().getTimeMillis();
    archive.advance(DAY);
    archive.uploadLogs();
    run(HOUR);
    assertThat(archive.storedBases()).containsExactly(slow);

    long second = archive.beginBase().getTimeMillis();
    archive.advance(HOUR / 2);
    long third = archive.beginBase().getTimeMillis();
    run(HOUR);
    assertThat(archive.storedBases()).containsExactly(second, third);
  }

  @Test
  void onlyStaleProbesAndNoForeignObjectsAreDeleted() throws IOException {
    List<String> foreign =
        List.of(
            "cc/probe/n1",
            "other/base/20200101T000000.000Z/manifest",
            "c/notes",
            "c/base/20200101T000000.000Z/notes",
            "c/log/g0/notes",
            "c/metadata/notes");
    foreign.forEach(key -> archive.put(key, new byte[1]));
    archive.put("c/probe/stale", new byte[1]);
    archive.days(3);
    archive.put("c/probe/fresh", new byte[1]);

    run(HOUR);

    assertThat(archive.keys())
        .containsAll(foreign)
        .contains("c/probe/fresh")
        .doesNotContain("c/probe/stale");
  }

  @Test
  void clockThatJumpsForwardExpiresNothing() throws IOException {
    archive.days(5);
    archive.clockErrorMillis = 365 * DAY;
    archive.beginBase();

    assertThat(run(7 * DAY)).isZero();
  }

  @Test
  void baseWithATimeInThePastDoesNotExpireEarlierBases() throws IOException {
    archive.days(3);
    archive.clockErrorMillis = -365 * DAY;
    archive.completeBase(archive.beginBase());
    archive.clockErrorMillis = 0;

    assertThat(run(7 * DAY)).isZero();
  }

  @Test
  void baseWithATimeInTheFutureExpiresInItsTurn() throws IOException {
    archive.clockErrorMillis = 365 * DAY;
    archive.days(1);
    archive.clockErrorMillis = 0;
    long last = archive.days(2).getLast();

    run(HOUR);

    assertThat(archive.storedBases()).containsExactly(last);
  }

  @Test
  void interruptedPassLeavesWholeBasesAndTheNextOneFinishes() throws IOException {
    archive.days(4);
    int deletions = run(DAY + HOUR);
    assertThat(deletions).isGreaterThan(10);

    for (int step = 0; step < deletions; step++) {
      ArchiveHistory interrupted = new ArchiveHistory();
      interrupted.days(4);
      interrupted.beforeDeletion(
          step,
          () -> {
            throw new IOException("interrupted");
          });
      assertThatIOException().isThrownBy(() -> run(interrupted, DAY + HOUR));
      assertThat(interrupted.recoverableBases()).isEqualTo(interrupted.basesWithManifests());

      run(interrupted, DAY + HOUR);
      assertThat(interrupted.keys()).isEqualTo(archive.keys());
    }
  }

  /** A second leader with another clock takes a base and runs a pass in the middle of each pass. */
  @Test
  void concurrentPassesKeepEveryPointOfTheRetentionPeriod() throws IOException {
    for (int i = 0; i < TestScale.of(200); i++) {
      long seed = TestSeed.get() + i;
      Random random = new Random(seed);
      ArchiveHistory history = new ArchiveHistory();
      long retain = (1 + random.nextInt(72)) * HOUR;
      history.days(1);
      for (int round = 0; round < 12; round++) {
        changeAtRandom(history, random);
        history.beforeDeletion(
            random.nextInt(10),
            () -> {
              changeAtRandom(history, random);
              run(history, retain);
            });
        run(history, retain);

        assertThat(history.recoverableBases())
            .as("seed %d", seed)
            .isEqualTo(history.basesWithManifests())
            .containsAll(history.basesNeededFor(retain));
      }
    }
  }

  private static void changeAtRandom(ArchiveHistory history, Random random) throws IOException {
    history.advance((1 + random.nextInt(30)) * HOUR);
    history.clockErrorMillis = 0;
    switch (random.nextInt(4)) {
      case 0 -> history.addShard();
      case 1 -> history.removeShard("g" + (1 + random.nextInt(4)));
      default -> history.changeMetadata();
    }
    history.uploadLogs();
    history.clockErrorMillis = random.nextInt(3) == 0 ? random.nextLong(-30 * DAY, 30 * DAY) : 0;
    switch (random.nextInt(4)) {
      case 0 -> history.beginBase();
      case 1 -> history.uploadLogs();
      default -> history.completeBase(history.beginBase());
    }
  }

  private int run(long retainMillis) throws IOException {
    return run(archive, retainMillis);
  }

  private static int run(ArchiveHistory history, long retainMillis) throws IOException {
    return ArchiveRetention.run(history, ArchiveHistory.KEYS, history.clockMillis(), retainMillis);
  }
}
