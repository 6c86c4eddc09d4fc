package io.flotilla.node.psync;

import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.proto.metadata.Node;
import io.flotilla.proto.nodes.RecordChangesRequest;
import io.flotilla.proto.nodes.RecordedShard;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class ShardSourcesTest {

  private final FakeSources nodes = new FakeSources();
  private final ShardSources sources = new ShardSources(nodes.environment());

  private void report(String node, long afterIndex, long appliedIndex) {
    nodes.logs.put(
        node,
        RecordedShard.newBuilder()
            .setGroupId("g")
            .setAfterIndex(afterIndex)
            .setAppliedIndex(appliedIndex)
            .setLeading(node.equals("b"))
            .build());
  }

  private void renew() {
    sources.renew(RecordChangesRequest.getDefaultInstance()).join();
  }

  private String choice(long index) {
    Node node = sources.choose("g", index, null, null);
    return node == null ? "none" : node.getId();
  }

  @Test
  void localReplicaIsReadUnlessItLags() {
    report("a", 0, 9);
    report("b", 0, 10);
    renew();
    assertThat(choice(5)).isEqualTo("a");

    renew();
    renew();
    assertThat(choice(9)).isEqualTo("b");

    report("a", 0, 10);
    renew();
    assertThat(choice(10)).isEqualTo("a");
  }

  @Test
  void gapIsCertainOnlyOnceEveryReplicaHasReportedIt() {
    report("a", 8, 10);
    report("b", 7, 10);
    renew();
    assertThat(choice(7)).isEqualTo("b");
    assertThat(choice(6)).isEqualTo("none");
    assertThat(sources.gap(FakeSources.SHARD, 6)).isEmpty();

    report("c", 9, 10);
    renew();
    assertThat(sources.gap(FakeSources.SHARD, 6)).isPresent();
    assertThat(sources.gap(FakeSources.SHARD, 7)).isEmpty();
  }

  @Test
  void positionsNeedARecentResponseOfTheLeader() {
    report("a", 0, 9);
    report("b", 0, 10);
    renew();
    assertThat(sources.positions()).contains(new ShardSources.Positions(0, Map.of("s", 10L)));

    nodes.nanos.addAndGet(Duration.ofSeconds(5).toNanos());
    nodes.logs.remove("b");
    renew();
    assertThat(sources.positions()).isEmpty();
  }
}
