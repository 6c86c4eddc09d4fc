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

  private List<String> syncWithAliases(SearchIndex... indexes) {
    SyncIndexesRequest.Builder request = SyncIndexesRequest.newBuilder().setReplaceAliases(true);
    return IndexSync.run(cluster, request.addAllIndexes(List.of(indexes)).build(), () -> {})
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
  void aliasesAreReplacedWithoutRebuilding() {
    syncWithAliases(index("a", "TAG", "y", "x"), index("b", "TAG", "z"));
    assertThat(withoutIds(cluster))
        .containsExactly(index("a", "TAG", "x", "y"), index("b", "TAG", "z"));
    long id = cluster.metadata().getSearchIndexes(1).getId();

    syncWithAliases(index("a", "TAG"), index("b", "TAG", "a2", "x"), index("z", "TAG"));

    assertThat(withoutIds(cluster))
        .containsExactly(index("a", "TAG"), index("b", "TAG", "a2", "x"), index("z", "TAG"));
    assertThat(cluster.metadata().getSearchIndexes(1).getId()).isEqualTo(id);
  }

  @Test
  void aliasWithTheNameOfAnIndexIsAProblem() {
    assertThat(syncWithAliases(index("a", "TAG"), index("b", "TAG", "a")))
        .singleElement()
        .asString()
        .contains("must be unique");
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
