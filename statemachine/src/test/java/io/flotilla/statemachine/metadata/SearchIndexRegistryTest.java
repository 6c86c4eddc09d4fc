package io.flotilla.statemachine.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.flotilla.proto.metadata.MetadataEntry;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.ReplaceSearchIndexes;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.statemachine.command.FeatureLevel;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class SearchIndexRegistryTest {
  private MetadataStateMachine machine = atLevel(FeatureLevel.SEARCH);
  private long lastIndex;

  private static MetadataStateMachine atLevel(int level) {
    return MetadataStateMachine.of(
        MetadataState.newBuilder().setClusterId("c").setFeatureLevel(level).build());
  }

  static SearchIndex index(long id, String name, String... aliases) {
    return SearchIndex.newBuilder()
        .setId(id)
        .setName(ByteString.copyFromUtf8(name))
        .addArguments(ByteString.copyFromUtf8("SCHEMA"))
        .addAllAliases(Stream.of(aliases).map(ByteString::copyFromUtf8).toList())
        .build();
  }

  static MetadataEntry replace(long previous, long change, SearchIndex... indexes) {
    return MetadataEntry.newBuilder()
        .setReplaceSearchIndexes(
            ReplaceSearchIndexes.newBuilder()
                .setIfLastChange(previous)
                .setChange(change)
                .addAllIndexes(List.of(indexes)))
        .build();
  }

  /** Applies the entry after a restart. */
  private ApplyResult apply(MetadataEntry entry) {
    machine = MetadataStateMachine.of(machine.state());
    return machine.apply(++lastIndex, entry);
  }

  @Test
  void firstOfTwoConcurrentChangesWins() {
    apply(replace(0, 7, index(0, "b")));
    apply(replace(7, 8, index(1, "b"), index(0, "a")));

    assertThat(apply(replace(7, 9, index(0, "c")))).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(machine.state().getSearchIndexesList())
        .containsExactly(index(2, "a"), index(1, "b"));
  }

  @Test
  void lateCopyNeverRecreatesADroppedIndex() {
    MetadataEntry create = replace(0, 1, index(0, "a"));
    apply(create);
    for (int change = 1; change <= MetadataLimits.MAX_SEARCH_CHANGES; change++) {
      assertThat(apply(create)).isInstanceOf(ApplyResult.Already.class);
      apply(replace(change, change + 1));
    }

    assertThat(apply(create)).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(machine.state().getSearchIndexesList()).isEmpty();
    assertThat(machine.state().getSearchChangesList()).hasSize(MetadataLimits.MAX_SEARCH_CHANGES);
  }

  @Test
  void changeNamesUnchangedIndexesByTheirIdsFromLevel6() {
    SearchIndex reference = SearchIndex.newBuilder().setId(1).build();
    apply(replace(0, 1, index(0, "a", "x")));
    List<SearchIndex> wanted = List.of(index(1, "a", "x"), index(0, "b"));
    assertThat(SearchIndexRegistry.abbreviate(wanted, machine.state())).isEqualTo(wanted);
    assertThat(apply(replace(1, 2, reference))).isInstanceOf(ApplyResult.Invalid.class);

    machine =
        MetadataStateMachine.of(
            machine.state().toBuilder().setFeatureLevel(FeatureLevel.MANY_INDEXES).build());
    assertThat(SearchIndexRegistry.abbreviate(wanted, machine.state()))
        .containsExactly(reference, index(0, "b"));
    apply(replace(1, 2, reference, index(0, "b")));
    assertThat(machine.state().getSearchIndexesList())
        .containsExactly(index(1, "a", "x"), index(3, "b"));
    apply(replace(2, 3));
    assertThat(apply(replace(1, 2, reference))).isInstanceOf(ApplyResult.Already.class);
    assertThat(apply(replace(2, 4, reference))).isInstanceOf(ApplyResult.Conflict.class);
    assertThat(apply(replace(3, 4, reference))).isInstanceOf(ApplyResult.Invalid.class);
  }

  @Test
  void liveMigrationExcludesOtherWriters() {
    apply(
        MetadataEntry.newBuilder()
            .setPutLiveMigration(LiveMigrationRegistryTest.copying(1))
            .build());
    MetadataEntry.Builder entry = replace(0, 1, index(0, "a")).toBuilder();

    assertThat(apply(entry.build())).isInstanceOf(ApplyResult.Conflict.class);
    entry
        .getReplaceSearchIndexesBuilder()
        .setMigrationRun(machine.state().getLiveMigration().getRun());
    assertThat(apply(entry.build())).isInstanceOf(ApplyResult.Applied.class);
  }

  @Test
  void invalidSetsAreRejected() {
    assertInvalid("aliases of indexes must be unique", index(0, "a", "b"), index(2, "b"));
    assertInvalid("one index", index(0, "a"), index(0, "b"));
    assertInvalid("no ID", index(1, "a"));
    assertInvalid("1 to 1024 bytes", index(1, ""));
    assertInvalid("1 to 1024 bytes", index(0, "a", "x".repeat(1025)));
    assertInvalid(
        "1024 index aliases",
        index(0, "a", IntStream.range(0, 1025).mapToObj(i -> "a" + i).toArray(String[]::new)));
    assertInvalid(
        "128 search indexes",
        IntStream.rangeClosed(1, 129).mapToObj(i -> index(i, "a" + i)).toArray(SearchIndex[]::new));
    assertInvalid(
        "1048576 bytes",
        index(0, "a").toBuilder().addArguments(ByteString.copyFrom(new byte[1 << 20])).build());
    machine = atLevel(FeatureLevel.SEARCH - 1);
    assertInvalid("feature level 5", index(0, "a"));
  }

  private void assertInvalid(String reason, SearchIndex... indexes) {
    assertThat(apply(replace(0, 1, indexes)))
        .isInstanceOf(ApplyResult.Invalid.class)
        .asString()
        .contains(reason);
  }
}
