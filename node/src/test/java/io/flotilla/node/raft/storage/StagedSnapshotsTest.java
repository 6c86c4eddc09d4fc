package io.flotilla.node.raft.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.flotilla.node.consensus.LogPosition;
import io.flotilla.testing.TestSeed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class StagedSnapshotsTest {
  private static final LogPosition POSITION = new LogPosition(2, 100);
  private static final StagedSnapshots.Id ID = new StagedSnapshots.Id(POSITION, "content");

  private final Random random = new Random(TestSeed.get());
  @TempDir Path dir;
  private StagedSnapshots staged;
  private long usableBytes = 1L << 30;
  private long nowNanos;

  @BeforeEach
  void open() {
    staged = new StagedSnapshots(dir.resolve("tmp"), () -> usableBytes, () -> nowNanos);
  }

  /** The files have the same position and length; chunks overlap, and transfers alternate. */
  @Test
  void filesOfDifferentSendersAreNeverMixed() throws IOException {
    byte[][] files = {randomFile(), randomFile(), randomFile()};
    StagedSnapshots.Id[] ids = new StagedSnapshots.Id[files.length];
    for (int i = 0; i < files.length; i++) {
      ids[i] =
          new StagedSnapshots.Id(
              POSITION, SnapshotFiles.fingerprint(Files.write(dir.resolve("f"), files[i])));
    }
    int[] received = new int[files.length];
    for (int step = 0; step < 400; step++) {
      int i = random.nextInt(files.length);
      assertThat(begin("sender " + i, ids[i])).isEqualTo(received[i]);
      int offset = Math.max(0, received[i] - random.nextInt(20));
      int length = Math.min(random.nextInt(100), files[i].length - offset);
      received[i] = (int) staged.write(ids[i], offset, ByteBuffer.wrap(files[i], offset, length));
    }
    for (int i = 0; i < files.length; i++) {
      staged.verify(ids[i]);
      assertThat(dir.resolve("tmp/snapshot-" + ids[i].name() + "/snapshot.2_100"))
          .hasBinaryContent(files[i]);
    }
  }

  @Test
  void gapIsRejectedAndLosesNothing() throws IOException {
    begin("a", ID);
    staged.write(ID, 0, ByteBuffer.allocate(10));
    assertThatIOException().isThrownBy(() -> staged.write(ID, 11, ByteBuffer.allocate(10)));
    assertThat(begin("a", ID)).isEqualTo(10);
  }

  @Test
  void damagedFileIsDiscarded() throws IOException {
    byte[] file = randomFile();
    file[random.nextInt(file.length)] ^= 1;
    begin("a", ID);
    staged.write(ID, 0, ByteBuffer.wrap(file));
    assertThatIOException().isThrownBy(() -> staged.verify(ID));
    assertThat(dir.resolve("tmp")).isEmptyDirectory();
    assertThat(begin("a", ID)).isZero();
  }

  @Test
  void oneFileIsKeptForEachOfTheLatestSenders() throws IOException {
    for (int i = 0; i < 10; i++) {
      begin("a", new StagedSnapshots.Id(POSITION, "a" + i));
    }
    assertThat(DurableFiles.list(dir.resolve("tmp"))).hasSize(1);
    for (int i = 0; i < 10; i++) {
      begin("sender " + i, new StagedSnapshots.Id(POSITION, "b" + i));
    }
    assertThat(DurableFiles.list(dir.resolve("tmp"))).hasSize(StagedSnapshots.MAX_SENDERS);

    staged.begin("larger than the disk", ID, Long.MAX_VALUE);
    assertThat(DurableFiles.list(dir.resolve("tmp"))).hasSize(1);
  }

  @Test
  void ownSnapshotRemovesTheFilesThatItCovers() throws IOException {
    begin("a", ID);
    staged.write(ID, 0, ByteBuffer.allocate(10));
    StagedSnapshots.removeUpTo(dir.resolve("tmp"), 99);
    assertThat(begin("a", ID)).isEqualTo(10);
    StagedSnapshots.removeUpTo(dir.resolve("tmp"), 100);
    assertThat(dir.resolve("tmp")).isEmptyDirectory();
    assertThat(begin("a", ID)).isZero();
  }

  @Test
  void diskThatFillsDuringATransferLosesTheOtherSendersFiles() throws IOException {
    int chunkBytes = (int) StagedSnapshots.FSYNC_INTERVAL_BYTES;
    begin("a", new StagedSnapshots.Id(POSITION, "other"));
    staged.begin("b", ID, 3L * chunkBytes);
    long offset = staged.write(ID, 0, ByteBuffer.allocate(chunkBytes));
    assertThat(DurableFiles.list(dir.resolve("tmp"))).hasSize(2);

    usableBytes = chunkBytes;
    offset = staged.write(ID, offset, ByteBuffer.allocate(chunkBytes));
    assertThat(DurableFiles.list(dir.resolve("tmp"))).hasSize(1);
    assertThat(begin("b", ID)).isEqualTo(offset);
  }

  @Test
  void lowDiskKeepsOnlyTheFileOfARunningTransfer() throws IOException {
    begin("a", new StagedSnapshots.Id(POSITION, "other"));
    begin("b", ID);
    nowNanos += StagedSnapshots.IDLE_NANOS;
    staged.write(ID, 0, ByteBuffer.allocate(10));
    nowNanos += StagedSnapshots.IDLE_NANOS;
    staged.removeIdle();
    assertThat(DurableFiles.list(dir.resolve("tmp")))
        .containsExactly(dir.resolve("tmp/snapshot-" + ID.name()));

    nowNanos++;
    staged.removeIdle();
    assertThat(dir.resolve("tmp")).isEmptyDirectory();
    assertThat(begin("b", ID)).isZero();
  }

  @Test
  void lowDiskKeepsAFileThatAwaitsInstallation() throws IOException {
    begin("a", ID);
    staged.write(ID, 0, ByteBuffer.wrap(randomFile()));
    staged.verify(ID);
    nowNanos += 2 * StagedSnapshots.IDLE_NANOS;
    staged.removeIdle();
    assertThat(dir.resolve("tmp")).isNotEmptyDirectory();
  }

  /** Returns the offset at which the sender continues. */
  private long begin(String sender, StagedSnapshots.Id id) throws IOException {
    staged.begin(sender, id, 1040);
    return staged.write(id, 0, ByteBuffer.allocate(0));
  }

  private byte[] randomFile() {
    byte[] state = new byte[1000];
    random.nextBytes(state);
    return SnapshotBytes.of(POSITION, state);
  }
}
