package io.flotilla.node.search;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.flotilla.node.metadata.MetadataUnavailableException;
import io.flotilla.node.rdbimport.ImportException;
import io.flotilla.node.scripts.MachineCluster;
import io.flotilla.proto.admin.ImportBegin;
import io.flotilla.proto.admin.ImportExisting;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.statemachine.command.FeatureLevel;
import io.flotilla.statemachine.metadata.MetadataLimits;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class IndexImportTest {
  private final MachineCluster cluster = new MachineCluster(List.of());
  private final ImportBegin.Builder options = ImportBegin.newBuilder();

  static SearchIndex index(String name, String type, String... aliases) {
    return SearchIndex.newBuilder()
        .setName(ByteString.copyFromUtf8(name))
        .addAllArguments(Stream.of("SCHEMA", "f", type).map(ByteString::copyFromUtf8).toList())
        .addAllAliases(Stream.of(aliases).map(ByteString::copyFromUtf8).toList())
        .build();
  }

  static List<SearchIndex> withoutIds(MachineCluster cluster) {
    return cluster.metadata().getSearchIndexesList().stream()
        .map(index -> index.toBuilder().clearId().build())
        .toList();
  }

  private @Nullable String load(SearchIndex index) {
    return new IndexImport(cluster, options.build()).load(index.toByteArray());
  }

  @Test
  void repeatedRestoreChangesNothing() {
    load(index("a", "TAG", "x"));
    MetadataState first = cluster.metadata();

    assertThat(load(index("a", "TAG", "x"))).isNull();
    assertThat(cluster.metadata()).isEqualTo(first);
  }

  @Test
  void conflictsFollowThePolicyForKeys() {
    load(index("a", "TAG", "x"));
    assertThat(load(index("a", "TEXT"))).contains("named \"a\"; see --existing");
    assertThat(load(index("b", "TAG", "x"))).contains("named \"x\"; see --existing");

    options.setExisting(ImportExisting.IMPORT_EXISTING_SKIP);
    assertThat(load(index("a", "TEXT", "y"))).isNull();
    assertThat(load(index("b", "TAG", "x"))).isNull();
    assertThat(withoutIds(cluster)).containsExactly(index("a", "TAG", "x"), index("b", "TAG"));

    options.setExisting(ImportExisting.IMPORT_EXISTING_REPLACE);
    load(index("a", "TEXT"));
    load(index("b", "TAG", "x"));
    assertThat(withoutIds(cluster)).containsExactly(index("a", "TEXT"), index("b", "TAG", "x"));
    load(index("b", "TAG", "a"));
    assertThat(withoutIds(cluster)).containsExactly(index("b", "TAG", "a", "x"));
  }

  @Test
  void checkReportsWhatWouldBeSkipped() {
    options.setCheckOnly(true);
    assertThat(load(index("a", "TAG"))).isNull();
    assertThat(load(index("a", "GEOSHAPE"))).contains("\"a\": ", "GEOSHAPE");
    assertThat(new IndexImport(cluster, options.build()).load(new byte[] {-1})).contains("corrupt");
    cluster.seen = state -> state.setFeatureLevel(FeatureLevel.SEARCH - 1);
    assertThat(load(index("a", "TAG"))).contains("upgrade finalize");
    assertThat(withoutIds(cluster)).isEmpty();
  }

  @Test
  void checkFindsConflictsAndExceededTotals() {
    load(index("a", "TAG"));
    IndexImport check = new IndexImport(cluster, options.setCheckOnly(true).build());

    assertThat(check.load(index("a", "TEXT").toByteArray())).contains("--existing");
    for (int i = 1; i < MetadataLimits.MAX_SEARCH_INDEXES; i++) {
      assertThat(check.load(index("a" + i, "TAG").toByteArray())).isNull();
    }
    assertThat(check.load(index("b", "TAG").toByteArray())).contains("at most 1024");
  }

  @Test
  void outageInterruptsTheImportInsteadOfSkippingTheIndex() {
    cluster.proposer =
        entry -> {
          throw new MetadataUnavailableException(false, "no leader");
        };

    assertThatThrownBy(() -> load(index("a", "TAG"))).isInstanceOf(ImportException.class);
  }
}
