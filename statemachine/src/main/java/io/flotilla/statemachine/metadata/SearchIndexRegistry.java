package io.flotilla.statemachine.metadata;

import com.google.protobuf.ByteString;
import io.flotilla.proto.metadata.MetadataState;
import io.flotilla.proto.metadata.ReplaceSearchIndexes;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.statemachine.command.FeatureLevel;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** The search indexes in the metadata: names, aliases and definitions, which are opaque here. */
public final class SearchIndexRegistry {
  private static final Comparator<ByteString> NAME_ORDER =
      ByteString.unsignedLexicographicalComparator();

  private final ApplyResultFactory results;
  private final List<Long> changes = new ArrayList<>();
  private List<SearchIndex> indexes = List.of();

  SearchIndexRegistry(ApplyResultFactory results) {
    this.results = results;
  }

  ApplyResult replaceAll(
      long index, ReplaceSearchIndexes request, int featureLevel, int migrationRun) {
    if (featureLevel < FeatureLevel.SEARCH) {
      return results.invalid("search indexes require feature level " + FeatureLevel.SEARCH);
    }
    Map<Long, SearchIndex> byId = byId(indexes);
    List<SearchIndex> wanted = request.getIndexesList();
    if (featureLevel >= FeatureLevel.MANY_INDEXES) {
      // An outdated request may refer to dropped indexes. It gets its result below.
      wanted =
          request.getIfLastChange() != lastChange(changes)
              ? List.of()
              : wanted.stream()
                  .map(each ->
                      each.getName().isEmpty() ? byId.getOrDefault(each.getId(), each) : each)
                  .toList();
    }
    String error =
        request.getChange() == 0 ? "a change requires an ID" : validate(wanted, featureLevel);
    if (error != null) {
      return results.invalid(error);
    }
    if (changes.contains(request.getChange())) {
      return results.already();
    }
    if (request.getIfLastChange() != lastChange(changes)) {
      return results.conflict("the search indexes have changed");
    }
    if (request.getMigrationRun() != migrationRun) {
      return results.conflict("a live migration has started or ended");
    }
    List<Long> newIds =
        wanted.stream()
            .filter(each -> !hasSameDefinition(each, byId.get(each.getId())))
            .map(SearchIndex::getId)
            .toList();
    if (!newIds.isEmpty() && !newIds.equals(List.of(0L))) {
      return results.invalid("a change may create one index, which must have no ID");
    }
    indexes =
        wanted.stream()
            .map(each -> each.getId() == 0 ? each.toBuilder().setId(index).build() : each)
            .sorted(Comparator.comparing(SearchIndex::getName, NAME_ORDER))
            .toList();
    changes.add(request.getChange());
    if (changes.size() > MetadataLimits.MAX_SEARCH_CHANGES) {
      changes.removeFirst();
    }
    return results.applied(index);
  }

  private static boolean hasSameDefinition(SearchIndex index, @Nullable SearchIndex stored) {
    return stored != null
        && stored.getName().equals(index.getName())
        && stored.getArgumentsList().equals(index.getArgumentsList());
  }

  /** The indexes for a request, in which those that are unchanged have only their IDs. */
  public static List<SearchIndex> abbreviate(List<SearchIndex> wanted, MetadataState before) {
    if (before.getFeatureLevel() < FeatureLevel.MANY_INDEXES) {
      return wanted;
    }
    Map<Long, SearchIndex> byId = byId(before.getSearchIndexesList());
    return wanted.stream()
        .map(each ->
            each.equals(byId.get(each.getId()))
                ? SearchIndex.newBuilder().setId(each.getId()).build()
                : each)
        .toList();
  }

  private static Map<Long, SearchIndex> byId(List<SearchIndex> indexes) {
    Map<Long, SearchIndex> byId = new TreeMap<>();
    indexes.forEach(each -> byId.put(each.getId(), each));
    return byId;
  }

  /** The {@code if_last_change} of the change that follows these. */
  public static long lastChange(List<Long> changes) {
    return changes.isEmpty() ? 0 : changes.getLast();
  }

  /** Returns why a cluster cannot have these indexes together, or null if it can. */
  public static @Nullable String validate(List<SearchIndex> all, int featureLevel) {
    int maxIndexes =
        featureLevel < FeatureLevel.MANY_INDEXES
            ? MetadataLimits.MAX_SEARCH_INDEXES_AT_LEVEL_5
            : MetadataLimits.MAX_SEARCH_INDEXES;
    if (all.size() > maxIndexes) {
      return "a cluster can have at most " + maxIndexes + " search indexes";
    }
    List<ByteString> names = new ArrayList<>();
    all.forEach(each -> names.addAll(each.getAliasesList()));
    if (names.size() > MetadataLimits.MAX_SEARCH_ALIASES) {
      return "a cluster can have at most " + MetadataLimits.MAX_SEARCH_ALIASES + " index aliases";
    }
    all.forEach(each -> names.add(each.getName()));
    Set<ByteString> distinct = new TreeSet<>(NAME_ORDER);
    for (ByteString name : names) {
      if (name.isEmpty() || name.size() > MetadataLimits.MAX_SEARCH_NAME_BYTES) {
        return "the name or alias of an index must have 1 to "
            + MetadataLimits.MAX_SEARCH_NAME_BYTES
            + " bytes";
      }
      if (!distinct.add(name)) {
        return "the names and aliases of indexes must be unique";
      }
    }
    if (all.stream().mapToLong(each -> each.toBuilder().clearId().build().getSerializedSize()).sum()
        > MetadataLimits.MAX_SEARCH_BYTES) {
      return "the definitions of all search indexes must not exceed "
          + MetadataLimits.MAX_SEARCH_BYTES
          + " bytes";
    }
    return null;
  }

  void save(MetadataState.Builder state) {
    state.addAllSearchIndexes(indexes).addAllSearchChanges(changes);
  }

  void restore(MetadataState state) {
    indexes = state.getSearchIndexesList();
    changes.addAll(state.getSearchChangesList());
  }
}
