package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.CommandGroups;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.LogEntry;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A chunked command runs completely or not at all, and an incomplete one does not leak memory. */
final class ChunkedCommandsTest {
  private static final String VALUE = "v".repeat(200_000);
  private static final ByteString PACKED =
      EntryCodec.pack(
          new BatchItem.Transaction(List.of(), List.of(argv("SET k " + VALUE), argv("STRLEN k"))));

  private final BareMachine shard = new BareMachine(new CommandTable(CommandGroups.ALL));

  private void sendChunk(int chunkIndex) {
    shard.control(timestamp ->
        logged(
            new LogEntry.Chunk(
                timestamp,
                7,
                chunkIndex,
                PACKED.substring(
                    chunkIndex * 70_000, Math.min(PACKED.size(), (chunkIndex + 1) * 70_000)))));
  }

  private static LogEntry logged(LogEntry entry) {
    return EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry)));
  }

  private Reply run(long term) {
    return shard.machine()
        .apply(
            term,
            shard.machine().appliedIndex() + 1,
            logged(
                new LogEntry.Batch(
                    new BatchId(new NodeId("ab".repeat(20)), 1, 1),
                    0,
                    List.of(new BatchItem.Chunked(7)))))[0];
  }

  private void assertNotRun(long term) {
    assertThat(run(term))
        .isInstanceOfSatisfying(
            Reply.Error.class, error -> assertThat(error.code()).isEqualTo("TRYAGAIN"));
    assertThat(shard.machine().keys()).isZero();
  }

  @Test
  void recordOfAMoveIsKeptInSmallArrays() {
    byte[] step = new byte[600_000];
    new Random(1).nextBytes(step);
    ChunkedCommands buffers = new ChunkedCommands();

    buffers.add(ChunkedCommands.MIGRATION_ID, ByteString.copyFrom(step), 0);

    assertThat(buffers.chunks()).containsExactly(ByteString.copyFrom(step));
    assertThat(buffers.take(ChunkedCommands.MIGRATION_ID).asReadOnlyByteBufferList())
        .allMatch(piece -> piece.capacity() < 256 << 10);
  }

  @Test
  void commandRunsOnceWithSnapshotsBetweenChunks() {
    for (int chunkIndex = 0; chunkIndex < 3; chunkIndex++) {
      sendChunk(chunkIndex);
      shard.restoreFromSnapshot();
    }
    assertThat(shard.machine().keys()).isZero();
    assertThat(run(1)).isEqualTo(Reply.array(Reply.OK, Reply.integer(VALUE.length())));
    assertThat(run(1)).isInstanceOf(Reply.Error.class);
  }

  @Test
  void missingChunkDiscardsCommand() {
    sendChunk(0);
    sendChunk(2);
    assertNotRun(1);
  }

  @Test
  void newTermDiscardsCommand() {
    IntStream.range(0, 3).forEach(this::sendChunk);
    assertNotRun(2);
  }

  @Test
  void idleTimeoutDiscardsCommand() {
    IntStream.range(0, 3).forEach(this::sendChunk);
    shard.advance(61_000);
    shard.control(LogEntry.Advance::new);
    assertNotRun(1);
  }
}
