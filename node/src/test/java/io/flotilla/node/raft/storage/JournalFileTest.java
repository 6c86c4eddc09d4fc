package io.flotilla.node.raft.storage;

import static io.flotilla.node.raft.storage.JournalFile.BLOCK_BYTES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.node.raft.storage.JournalFile.DamagedException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The journal returns exactly its durable batches, and tells a torn write from damage. */
final class JournalFileTest {
  private static final long ID = 0x1234_5678_9ABCL;
  private static final int BLOCKS = 4;
  private static final int FIRST_BLOCK = 2;

  private Path path;
  private JournalFile file;

  @BeforeEach
  void create(@TempDir Path dir) throws IOException {
    path = dir.resolve("journal");
    file = JournalFile.create(FileOpener.SYSTEM, path, BLOCKS * BLOCK_BYTES, ID);
  }

  @AfterEach
  void close() throws IOException {
    file.close();
  }

  /** Appends a batch of this many blocks that begins and ends with the number. */
  private void append(int number, int blocks) throws IOException {
    ByteBuffer batch = JournalFile.allocate(blocks * BLOCK_BYTES);
    batch.position(JournalFile.FRAME_BYTES).putInt(number);
    file.append(batch.position(batch.capacity() - 100).putInt(number));
  }

  private List<Integer> read() throws IOException, DamagedException {
    List<ByteBuffer> batches = JournalFile.read(path, ID);
    assertThat(batches).allMatch(b -> b.getInt(0) == b.getInt(b.limit() - Integer.BYTES));
    return batches.stream().map(batch -> batch.getInt(0)).toList();
  }

  private void flip(int block, int offset) throws IOException {
    byte[] bytes = Files.readAllBytes(path);
    bytes[block * BLOCK_BYTES + offset] ^= 1;
    Files.write(path, bytes);
  }

  private void assertDamaged(String problem) {
    assertThatThrownBy(this::read)
        .isInstanceOf(DamagedException.class)
        .hasMessageContaining(problem);
  }

  @Test
  void batchWrapsAroundAndEarlierLapIsIgnored() throws Exception {
    append(1, 1);
    append(2, 1);
    append(3, 1);
    file.writeHeader(file.end(), file.end());
    append(4, 2);

    assertThat(read()).containsExactly(4);
  }

  @Test
  void fullRingIsNotOverwritten() throws Exception {
    append(1, 1);
    append(2, BLOCKS - 1);

    assertThatThrownBy(() -> append(3, 1)).isInstanceOf(IllegalStateException.class);
    assertThat(read()).containsExactly(1, 2);
  }

  @Test
  void batchesOfEarlierProcessAreIgnored() throws Exception {
    append(1, 1);
    file.close();
    file = JournalFile.create(FileOpener.SYSTEM, path, BLOCKS * BLOCK_BYTES, ID + 1);

    assertThat(JournalFile.read(path, ID + 1)).isEmpty();
    assertDamaged("another run");
  }

  @Test
  void badLastBatchIsTornWrite() throws Exception {
    append(1, 1);
    file.writeHeader(0, file.end());
    append(2, 1);
    flip(FIRST_BLOCK + 1, 100);

    assertThat(read()).containsExactly(1);
  }

  @Test
  void badLastBatchIsDamageOnceHeaderCoversIt() throws Exception {
    append(1, 1);
    file.writeHeader(0, file.end());
    flip(FIRST_BLOCK, 100);

    assertDamaged("was durable");
  }

  @Test
  void badBatchBeforeGoodOneIsDamage() throws Exception {
    append(1, 1);
    append(2, 1);
    for (int offset = 0; offset <= JournalFile.FRAME_BYTES; offset++) {
      flip(FIRST_BLOCK, offset);
      assertDamaged("was durable");
      flip(FIRST_BLOCK, offset);
    }
  }

  @Test
  void tornSlotLeavesPreviousOne() throws Exception {
    append(1, 1);
    append(2, 1);
    file.writeHeader(BLOCK_BYTES, file.end());
    assertThat(read()).containsExactly(2);

    flip(1, 20);
    assertThat(read()).containsExactly(1, 2);

    flip(0, 20);
    assertDamaged("header is damaged");
  }

  @Test
  void previousSlotIsRejectedOnceItsBatchesAreOverwritten() throws Exception {
    append(1, BLOCKS);
    file.writeHeader(file.end(), file.end());
    append(2, 1);
    flip(1, 20);

    assertDamaged("was durable");
  }

  @Test
  void truncatedOrMissingFileIsDamage() throws Exception {
    append(1, 1);
    byte[] whole = Files.readAllBytes(path);
    for (int size : List.of(0, 100, FIRST_BLOCK * BLOCK_BYTES + 1, whole.length - BLOCK_BYTES)) {
      Files.write(path, Arrays.copyOf(whole, size));
      assertDamaged("invalid size");
    }
    Files.delete(path);
    assertDamaged("missing");
  }
}
