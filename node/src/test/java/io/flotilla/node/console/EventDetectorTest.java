package io.flotilla.node.console;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.consensus.ShardLog.LeaderHint;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.proto.console.Event;
import io.flotilla.proto.console.EventKind;
import io.flotilla.statemachine.ids.NodeId;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/** Tests which observations are events. */
final class EventDetectorTest {
  private static final GroupId METADATA = new GroupId(new UUID(0, 1));
  private static final NodeId NODE = new NodeId("a".repeat(40));
  private static final ClusterView.Endpoint ANY = new ClusterView.Endpoint("localhost", 1);
  private static final ClusterView VIEW =
      new ClusterView.Builder()
          .node(new ClusterView.Node(NODE, "n2", ANY, ANY, ANY, ANY, ANY, 3, true))
          .build();

  private final List<Event> events = new ArrayList<>();
  private final EventDetector detector =
      new EventDetector(METADATA, event -> events.add(event.build()));

  @Test
  void onlyAHigherTermOfAKnownGroupIsAnElection() {
    for (long term : new long[] {4, 4, 6, 5, 6}) {
      detector.leader(VIEW, METADATA, new LeaderHint(term, NODE));
      detector.leader(VIEW, new GroupId(new UUID(0, 2)), new LeaderHint(term, NODE));
    }
    assertThat(events)
        .singleElement()
        .returns("n2", Event::getNodeName)
        .returns("metadata", Event::getGroup)
        .returns(6L, Event::getTerm);
  }

  @Test
  void nodeIsLostOnlyAfterItWasConnected() {
    for (boolean up : new boolean[] {false, false, true, true, false, false, true}) {
      detector.links(VIEW, node -> up);
    }
    assertThat(events)
        .map(Event::getKind)
        .containsExactly(EventKind.EVENT_KIND_NODE_LOST, EventKind.EVENT_KIND_NODE_BACK);
  }

  @Test
  void counterYieldsItsIncreases() {
    for (long total : new long[] {0, 3, 3, 4}) {
      detector.count(EventKind.EVENT_KIND_SNAPSHOT_TAKEN, total);
    }
    assertThat(events).map(Event::getCount).containsExactly(3, 1);
  }
}
