package io.flotilla.chaos.witness;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.chaos.witness.LogRecords.Entry;
import io.flotilla.chaos.witness.LogRecords.Forwarded;
import io.flotilla.chaos.witness.LogRecords.Item;
import io.flotilla.chaos.witness.LogRecords.Order;
import io.flotilla.proto.log.MoveStep;
import io.flotilla.proto.log.OpenSender;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Tests which copies of forwarded items the log checker expects to run. */
final class ForwardedItemsTest {
  private static final String UNSERVED = "unserved";

  private final List<Entry> log = new ArrayList<>();

  private long open(String node, long incarnation) {
    OpenSender opened = OpenSender.newBuilder().setNode(node).setIncarnation(incarnation).build();
    long index = log.size() + 1L;
    log.add(
        new Entry(
            1, index, 0, List.of(), MoveStep.getDefaultInstance(), opened, 0, false, Order.NONE));
    return index;
  }

  private void append(String key, long sender, long number, long floor, boolean continuesRun) {
    append(key, new Forwarded(sender, number, floor, continuesRun ? number - 1 : 0, 0));
  }

  private void append(String key, long term, Order order) {
    List<Item> items = List.of(Item.of(List.of("RPOP", key)));
    log.add(
        new Entry(
            term,
            log.size() + 1L,
            0,
            items,
            MoveStep.getDefaultInstance(),
            OpenSender.getDefaultInstance(),
            0,
            false,
            order));
  }

  private void append(String key, Forwarded header) {
    Item item = new Item(List.of(List.of("RPOP", key)), false, Map.of(), header);
    log.add(new Entry(1, log.size() + 1L, 0, List.of(item)));
  }

  private List<String> keysThatRun() {
    return ForwardedItems.deduplicate(log, (entry, item) -> !item.firstKey().equals(UNSERVED))
        .stream()
        .flatMap(entry -> entry.items().stream())
        .map(Item::firstKey)
        .toList();
  }

  @Test
  void onlyFirstCopyRunsAndNoneBelowFloor() {
    long sender = open("a", 1);
    append("first", sender, 1, 1, false);
    append("copy", sender, 1, 1, false);
    append("third", sender, 3, 3, false);
    append("abandoned", sender, 2, 1, false);

    assertThat(keysThatRun()).containsExactly("first", "third");
  }

  @Test
  void itemAfterGapWaitsForLaterCopy() {
    long sender = open("a", 1);
    append("early", sender, 2, 1, true);
    append("first", sender, 1, 1, false);
    append("second", sender, 2, 1, true);

    assertThat(keysThatRun()).containsExactly("first", "second");
  }

  @Test
  void runWaitsForItsPredecessor() {
    long sender = open("a", 1);
    append("other connection", sender, 2, 1, false);
    append("early", new Forwarded(sender, 3, 1, 1, 0));
    append("first", sender, 1, 1, false);
    append("second", new Forwarded(sender, 3, 1, 1, 0));

    assertThat(keysThatRun()).containsExactly("other connection", "first", "second");
  }

  @Test
  void batchRunsOnlyAfterItsDependencies() {
    append("first", 1, new Order(1, 0));
    append("after a gap", 1, new Order(3, 1));
    append("independent", 1, new Order(4, 0));
    append("dependent", 1, new Order(5, 1));
    append("next term", 2, new Order(6, 1));

    assertThat(keysThatRun()).containsExactly("first", "independent", "dependent");
  }

  @Test
  void unservedSlotSkipsRestOfRunForGood() {
    long sender = open("a", 1);
    append(UNSERVED, sender, 1, 1, false);
    append("rest", sender, 2, 1, true);
    append("copy", sender, 1, 1, false);
    append("next run", sender, 3, 1, false);

    assertThat(keysThatRun()).containsExactly("next run");
  }

  @Test
  void cancellationInAnyDatabaseUsesUpItsNumber() {
    long sender = open("a", 1);
    Forwarded header = new Forwarded(sender, 1, 1, 0, 3);
    log.add(new Entry(1, 2, 0, List.of(new Item(List.of(), true, Map.of("", 1L), header))));
    append("late copy", sender, 1, 1, false);
    append("next", sender, 2, 1, false);

    assertThat(new SlotLogs(Map.of("shard", log)).logs().get("shard"))
        .flatExtracting(Entry::items)
        .extracting(Item::firstKey)
        .containsExactly("next");
  }

  @Test
  void newProcessReplacesOnlyItsOwnNode() {
    long old = open("a", 1);
    long other = open("b", 1);
    long repeated = open("b", 1);
    long current = open("a", 2);
    append("old", old, 1, 1, false);
    append("other", other, 1, 1, false);
    append("repeated", repeated, 2, 1, false);
    append("current", current, 1, 1, false);

    assertThat(keysThatRun()).containsExactly("other", "current");
  }
}
