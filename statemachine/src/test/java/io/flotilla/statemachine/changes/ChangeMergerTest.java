package io.flotilla.statemachine.changes;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.changes.Change;
import io.flotilla.proto.changes.ChangeBatch;
import io.flotilla.proto.changes.EntryChanges;
import io.flotilla.proto.changes.SlotBatch;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ChangeMergerTest {
  private static final long PADDING_BYTES = 1 << 20;

  private final List<String> written = new ArrayList<>();
  private final ChangeMerger merger =
      new ChangeMerger(bytes -> written.add(bytes.toStringUtf8()), change -> PADDING_BYTES);

  private void receive(String shard, Change.Builder change) {
    EntryChanges.Builder entry =
        EntryChanges.newBuilder().setIndex(merger.receivedIndex(shard) + 1).addChanges(change);
    merger.add(shard, ChangeBatch.newBuilder().addEntries(entry).build());
  }

  private static SlotBatch.Builder move(long migration) {
    return SlotBatch.newBuilder().setMigration(migration).setFirstSlot(7);
  }

  @Test
  void repeatedFreezeOfAnEarlierMoveDoesNotBlockTheNextMoveOfItsSlots() {
    List.of("a", "b", "c").forEach(shard -> merger.addShard(shard, -1));
    receive("a", Change.newBuilder().setFrozen(move(1)));
    receive("b", Change.newBuilder().setArrived(move(1)));
    receive("b", Change.newBuilder().setFrozen(move(2)));
    receive("a", Change.newBuilder().setFrozen(move(1)));

    receive("c", Change.newBuilder().setArrived(move(2)));
    receive("c", Change.newBuilder().setCommands(ByteString.copyFromUtf8("write")));

    assertThat(written).containsExactly("write");
  }

  @Test
  void changesCountWithTheirPaddingWhileTheyWait() {
    List.of("a", "b").forEach(shard -> merger.addShard(shard, -1));
    receive("b", Change.newBuilder().setArrived(move(1)));
    receive("b", Change.newBuilder().setCommands(ByteString.copyFromUtf8("write")));
    assertThat(merger.queuedBytes()).isBetween(2 * PADDING_BYTES, 3 * PADDING_BYTES);

    receive("a", Change.newBuilder().setFrozen(move(1)));

    assertThat(merger.queuedBytes()).isZero();
  }
}
