package io.flotilla.node.search;

import static io.flotilla.node.search.IndexImportTest.index;
import static io.flotilla.node.search.IndexImportTest.withoutIds;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.node.scripts.MachineCluster;
import io.flotilla.proto.follow.SyncIndexesRequest;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.SearchIndex;
import java.util.List;
import org.junit.jupiter.api.Test;

final class IndexSyncTest {
  private final MachineCluster cluster = new MachineCluster(List.of());

  private List<String> sync(SearchIndex... indexes) {
    return IndexSync.run(
            cluster,
            SyncIndexesRequest.newBuilder().addAllIndexes(List.of(indexes)).build(),
            () -> {})
        .getProblemsList();
  }

  @Test
  void onlyChangedIndexesAreRebuilt() {
    sync(index("a", "TAG"), index("b", "TAG"), index("c", "TAG"));
    new ClusterIndexes(cluster, 0)
        .change(set -> set.setAlias(ByteString.copyFromUtf8("x"), ByteString.copyFromUtf8("b")));
    MetadataState before = cluster.metadata();

    assertThat(sync(index("a", "TAG"), index("b", "TEXT"))).isEmpty();
    assertThat(withoutIds(cluster)).containsExactly(index("a", "TAG"), index("b", "TEXT", "x"));
    assertThat(cluster.metadata().getSearchIndexes(0)).isEqualTo(before.getSearchIndexes(0));
    assertThat(cluster.metadata().getSearchIndexes(1).getId())
        .isNotEqualTo(before.getSearchIndexes(1).getId());
  }

  @Test
  void problemsDoNotAffectTheOtherIndexes() {
    assertThat(sync(index("shapes", "GEOSHAPE"), index("a", "TAG"), index("a", "TEXT")))
        .hasSize(2)
        .asString()
        .contains("GEOSHAPE", "different definitions");
    assertThat(withoutIds(cluster)).containsExactly(index("a", "TAG"));
  }
}
