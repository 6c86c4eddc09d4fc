package io.flotilla.statemachine.apply;

import static io.flotilla.statemachine.apply.Lines.argv;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.statemachine.command.CommandTable;
import io.flotilla.statemachine.commands.Families;
import io.flotilla.statemachine.log.BatchId;
import io.flotilla.statemachine.log.Entry;
import io.flotilla.statemachine.log.EntryCodec;
import io.flotilla.statemachine.log.Item;
import io.flotilla.statemachine.metadata.NodeId;
import io.flotilla.statemachine.reply.Reply;
import io.flotilla.statemachine.transcripts.BareMachine;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/**
 * Why: a command that comes in pieces runs whole or not at all, and one that never ends takes no
 * memory for good.
 */
final class ParcelsTest {
  private static final String VALUE = "v".repeat(200_000);
  private static final ByteString PACKED =
      EntryCodec.pack(
          new Item.Transaction(List.of(), List.of(argv("SET k " + VALUE), argv("STRLEN k"))));

  private final BareMachine shard = new BareMachine(new CommandTable(Families.ALL));

  private void piece(int place) {
    shard.control(stamp ->
        logged(
            new Entry.Piece(
                stamp,
                7,
                place,
                PACKED.substring(place * 70_000, Math.min(PACKED.size(), (place + 1) * 70_000)))));
  }

  private static Entry logged(Entry entry) {
    return EntryCodec.decode(ByteBuffer.wrap(EntryCodec.encode(entry)));
  }

  private Reply run(long term) {
    return shard.machine()
        .apply(
            term,
            shard.machine().appliedIndex() + 1,
            logged(
                new Entry.Batch(
                    new BatchId(new NodeId("ab".repeat(20)), 1, 1),
                    0,
                    List.of(new Item.Parcel(7)))))[0];
  }

  private void assertNotRun(long term) {
    assertThat(run(term))
        .isInstanceOfSatisfying(
            Reply.Error.class, error -> assertThat(error.code()).isEqualTo("TRYAGAIN"));
    assertThat(shard.machine().keys()).isZero();
  }

  @Test
  void itRunsOnceAlsoWithSnapshotsBetweenItsPieces() {
    for (int place = 0; place < 3; place++) {
      piece(place);
      shard.reborn();
    }
    assertThat(shard.machine().keys()).isZero();
    assertThat(run(1)).isEqualTo(Reply.array(Reply.OK, Reply.integer(VALUE.length())));
    assertThat(run(1)).isInstanceOf(Reply.Error.class);
  }

  @Test
  void aGapEndsIt() {
    piece(0);
    piece(2);
    assertNotRun(1);
  }

  @Test
  void anotherTermEndsIt() {
    IntStream.range(0, 3).forEach(this::piece);
    assertNotRun(2);
  }

  @Test
  void itEndsWhenItIsLeftAlone() {
    IntStream.range(0, 3).forEach(this::piece);
    shard.advance(61_000);
    shard.control(Entry.Advance::new);
    assertNotRun(1);
  }
}
