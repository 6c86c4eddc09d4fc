package io.flotilla.node.search;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import io.flotilla.node.clusterwide.MetadataMemory;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.search.schema.IndexDefinition;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Upper bounds on the heap that index definitions take on one node. */
final class DefinitionMemory {
  /** The objects of a stored argument, or of an alias and its entry in the catalog. */
  private static final int STRING_BYTES = 64;

  private static final int ALIAS_BYTES = 192;

  /** The entry of a prefix in a replica's table. */
  private static final int PREFIX_BYTES = 96;

  private DefinitionMemory() {}

  /**
   * The heap of these indexes in this cluster.
   *
   * @param definitions gives null for a definition that this version does not support
   */
  static long of(
      Collection<SearchIndex> indexes,
      MetadataState state,
      Function<SearchIndex, @Nullable IndexDefinition> definitions) {
    long replicas = maxReplicasOnNode(state);
    long bytes = 0;
    for (SearchIndex index : indexes) {
      IndexDefinition definition = definitions.apply(index);
      bytes +=
          (long) MetadataMemory.STORED_COPIES
                  * index.toBuilder().clearId().build().getSerializedSize()
              + (long) STRING_BYTES * index.getArgumentsCount()
              + (long) ALIAS_BYTES * (1 + index.getAliasesCount());
      if (definition != null) {
        bytes += definition.heapBytes() + replicas * PREFIX_BYTES * definition.prefixes().size();
      }
    }
    return bytes;
  }

  /** The heap that replacing the cluster's indexes adds. Parses only those that differ. */
  static long growth(MetadataState state, List<SearchIndex> wanted) {
    List<SearchIndex> current = state.getSearchIndexesList();
    return of(without(wanted, current), state, IndexCatalog::parse)
        - of(without(current, wanted), state, IndexCatalog::parse);
  }

  private static List<SearchIndex> without(List<SearchIndex> all, List<SearchIndex> excluded) {
    Set<SearchIndex> set = Set.copyOf(excluded);
    return all.stream().filter(index -> !set.contains(index)).toList();
  }

  private static long maxReplicasOnNode(MetadataState state) {
    return state.getShardsList().stream()
        .flatMap(shard -> shard.getReplicasList().stream())
        .collect(groupingBy(node -> node, counting()))
        .values()
        .stream()
        .reduce(1L, Math::max);
  }
}
