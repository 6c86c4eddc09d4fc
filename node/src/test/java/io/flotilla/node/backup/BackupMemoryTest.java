package io.flotilla.node.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.flotilla.proto.nodes.CutCount;
import io.flotilla.proto.text.ProtocolMessage;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A backup decodes a second copy of each value, which must fit in the node's heap. */
final class BackupMemoryTest {
  private static final long MIB = 1 << 20;

  private final BareMachine shard = new BareMachine(new CommandTable(CommandGroups.ALL));
  private final BackupMemory memory = new BackupMemory(this::reserve);
  private long spareBytes;
  private long reservedBytes;

  @ParameterizedTest
  @ValueSource(
      strings = {
        "HSET k %d %s",
        "RPUSH k %d%s",
        "SADD k %d%s",
        "ZADD k 1 %d%s",
        "XADD k %d-1 f %s",
        "JSON.ARRAPPEND json $ \"%d%s\""
      })
  void collection(String format) throws IOException {
    run("JSON.SET json $ []");
    for (int i = 0; i < 12_000; i++) {
      run(format.formatted(i, "x".repeat(1000)));
    }

    assertNeedsBetween(4 * MIB, 32 * MIB);
  }

  @Test
  void filtersAreReservedOneAtATime() throws IOException {
    run("BF.RESERVE a 0.01 15000000");
    run("CF.RESERVE b 16000000");
    run("CMS.INITBYDIM c 1000000 4");

    assertNeedsBetween(8 * MIB, 20 * MIB);
  }

  @Test
  void longStringsAndSmallValuesNeedNoSpace() throws IOException {
    run("SETRANGE a 20000000 x");
    run("BF.RESERVE b 0.01 1000000");

    assertThat(count().getKeys()).isEqualTo(2);
  }

  @Test
  void secondReaderWaitsInsteadOfFailing() {
    spareBytes = 20 * MIB;
    try (BackupMemory.Lease first = memory.new Lease();
        BackupMemory.Lease second = memory.new Lease()) {
      first.grow(20 * MIB, () -> {});
      second.grow(20 * MIB, () -> first.endValue(false));

      assertThat(reservedBytes).isEqualTo(20 * MIB - BackupMemory.STEP_BYTES);
    }
  }

  @Test
  void keptValueStaysReserved() {
    spareBytes = 20 * MIB;
    try (BackupMemory.Lease lease = memory.new Lease()) {
      lease.grow(15 * MIB, () -> {});
      lease.endValue(true);

      assertThatThrownBy(() -> lease.grow(15 * MIB, () -> {})).hasMessageContaining("30 MiB");
    }
    assertThat(reservedBytes).isZero();
  }

  private void assertNeedsBetween(long tooLittle, long enough) throws IOException {
    spareBytes = tooLittle;
    assertThatThrownBy(this::count)
        .isInstanceOf(IOException.class)
        .hasMessageContainingAll(ProtocolMessage.NO_HEAP_FOR_COPY.text(), "-Xmx");
    assertThat(reservedBytes).isZero();

    spareBytes = enough;
    assertThat(count().getKeys()).isEqualTo(shard.machine().keys());
    assertThat(reservedBytes).isZero();
  }

  private boolean reserve(long bytes) {
    boolean fits = reservedBytes + bytes <= spareBytes;
    reservedBytes += fits ? bytes : 0;
    return fits;
  }

  private void run(String line) {
    assertThat(shard.quietly(Stream.of(line.split(" ")).map(Ascii::bytes).toArray(byte[][]::new)))
        .isNotInstanceOf(Reply.Error.class);
  }

  private CutCount count() throws IOException {
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    shard.machine().beginSnapshot(snapshot::writeBytes);
    while (shard.machine().hasWork()) {
      shard.machine().step(Integer.MAX_VALUE);
    }
    return LocalBackupSnapshots.countKeys(
        () -> new ByteArrayInputStream(snapshot.toByteArray()),
        KeySelection.VISIBLE,
        new CommittedEffects(),
        memory,
        CutCount.newBuilder(),
        progress -> {});
  }
}
