package io.flotilla.node.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.console.Event;
import io.flotilla.proto.console.EventKind;
import io.flotilla.proto.console.HistoryRequest;
import io.flotilla.proto.console.NodeHistory;
import io.flotilla.proto.console.Sample;
import org.junit.jupiter.api.Test;

/** Tests the bounds of a node's history. */
final class HistoryBufferTest {
  private long nowMillis;
  private final HistoryBuffer history = new HistoryBuffer("id", "n1", () -> nowMillis);

  private void recordEverySecond(int seconds) {
    for (int i = 0; i < seconds; i++) {
      nowMillis += 1000;
      history.add(Sample.newBuilder().setMillis(nowMillis).build());
      history.add(EventKind.EVENT_KIND_BACKUP_DONE);
    }
  }

  @Test
  void oldestEntriesAreDropped() {
    recordEverySecond(1000);
    NodeHistory all = history.read(HistoryRequest.getDefaultInstance());
    assertThat(all.getSamplesList()).hasSize(180).last().returns(nowMillis, Sample::getMillis);
    assertThat(all.getEventsList()).hasSize(500).last().returns(nowMillis, Event::getMillis);
    assertThat(all.getEvents(0).getNodeName()).isEqualTo("n1");
  }

  @Test
  void requestLimitsTheAge() {
    recordEverySecond(10);
    NodeHistory recent = history.read(HistoryRequest.newBuilder().setMaxAgeSeconds(1).build());
    assertThat(recent.getSamplesList()).map(Sample::getMillis).containsExactly(9_000L, 10_000L);
    assertThat(recent.getEventsList()).map(Event::getMillis).containsExactly(9_000L, 10_000L);
  }
}
