package io.flotilla.statemachine.snapshot;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import com.sun.management.ThreadMXBean;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.bytes.ByteSource;
import io.flotilla.statemachine.bytes.SipHash;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.lang.management.ManagementFactory;
import java.lang.ref.WeakReference;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A slot move buffers the record of a large value and decodes it in one entry. The destination has
 * space for the value only once, so the record must shrink while the value grows.
 */
final class ArrivingValueMemoryTest {
  private static final int MIB = 1 << 20;

  @Test
  void chunksThatWereReadAreReleased() {
    List<WeakReference<byte[]>> chunks = new ArrayList<>();
    ByteSource source = ByteSource.of(record(chunks));

    assertThat(source.raw(2 * MIB + 1)).hasSize(2 * MIB + 1);
    System.gc();

    assertThat(chunks.stream().map(chunk -> chunk.refersTo(null)))
        .containsExactly(true, true, false, false);
    assertThat(source.u8()).isZero();
  }

  private static ByteString record(List<WeakReference<byte[]>> chunks) {
    ByteString record = ByteString.EMPTY;
    for (int i = 0; i < 4; i++) {
      byte[] chunk = new byte[MIB];
      chunks.add(new WeakReference<>(chunk));
      record = record.concat(UnsafeByteOperations.unsafeWrap(chunk));
    }
    return record;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "BF.RESERVE k 0.01 15000000",
        "CF.RESERVE k 16000000",
        "CMS.INITBYDIM k 1000000 4",
        "TOPK.RESERVE k 10 500000 4 0.9"
      })
  void sketchIsAllocatedAsItsBytesAreRead(String command) {
    BareMachine shard = new BareMachine(new CommandTable(CommandGroups.ALL));
    assertThat(
            shard.quietly(Stream.of(command.split(" ")).map(Ascii::bytes).toArray(byte[][]::new)))
        .isEqualTo(Reply.OK);
    ByteArrayOutputStream snapshot = new ByteArrayOutputStream();
    shard.machine().beginSnapshot(snapshot::writeBytes);
    while (shard.machine().hasWork()) {
      shard.machine().step(Integer.MAX_VALUE);
    }
    ChunkReader reader = new ChunkReader(new ByteArrayInputStream(snapshot.toByteArray(), 0, MIB));
    Databases databases = new Databases(new SipHash(0, 0));
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long before = threads.getCurrentThreadAllocatedBytes();

    assertThatThrownBy(() -> reader.read(header -> databases::at))
        .isInstanceOf(ByteSource.CorruptException.class);

    assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(8 * MIB);
  }
}
