package io.flotilla.node.guards;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** A failed log write stops the process, so writes must be rejected before the disk fills up. */
final class DiskGuardTest {
  private final DiskGuard disk =
      new DiskGuard(Path.of("data"), new FileStoreVolume(Path.of("data")), 90, 95);

  @Test
  void thresholdsTriggerInOrderAndClearWithHysteresis() {
    disk.update(1000, 890, 110);
    assertThat(disk.isLow()).isFalse();
    disk.update(1000, 900, 100);
    assertThat(disk.isLow()).as("90 %%").isTrue();
    assertThat(disk.isCritical()).isFalse();
    disk.update(1000, 950, 50);
    assertThat(disk.isCritical()).as("95 %%").isTrue();
    disk.update(1000, 935, 65);
    assertThat(disk.isCritical()).as("93.5 %%: within the margin").isTrue();
    disk.update(1000, 925, 75);
    assertThat(disk.isCritical()).isFalse();
    disk.update(1000, 885, 115);
    assertThat(disk.isLow()).as("88.5 %%: within the margin").isTrue();
    disk.update(1000, 875, 125);
    assertThat(disk.isLow()).isFalse();
  }

  @Test
  void nearlyLowIsTwoPercentOrTwoGibibytesEarlier() {
    disk.update(1000, 879, 121);
    assertThat(disk.isNearlyLow()).isFalse();
    disk.update(1000, 880, 120);
    assertThat(disk.isNearlyLow()).isTrue();
    disk.update(1000L << 30, 897L << 30, 103L << 30);
    assertThat(disk.isNearlyLow()).isFalse();
    disk.update(1000L << 30, 899L << 30, 101L << 30);
    assertThat(disk.isNearlyLow()).isTrue();
  }

  @Test
  void onlyALowDiskMayUseTheSpaceBeyondTheThreshold() {
    disk.update(1000, 885, 115);
    assertThat(disk.usableBytes()).isEqualTo(15);
    disk.update(1000, 900, 100);
    assertThat(disk.usableBytes()).isEqualTo(100);
  }

  @Test
  void reservedBlocksCountAsNeitherUsedNorFree() {
    disk.update(1000, 27, 73);
    assertThat(disk.usedPercent()).isEqualTo(27);
    assertThat(disk.isLow()).isFalse();
  }

  @Test
  void diskOfUnknownSizeIsNotFull() {
    disk.update(0, 0, 0);
    assertThat(disk.isLow()).isFalse();
    assertThat(disk.isCritical()).isFalse();
  }
}
