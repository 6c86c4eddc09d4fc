package io.flotilla.node.search;

import io.flotilla.node.clusterwide.ClusterAccess;
import io.flotilla.proto.follow.SyncIndexesRequest;
import io.flotilla.proto.follow.SyncIndexesResponse;
import io.flotilla.proto.metadata.SearchIndex;
import io.flotilla.statemachine.command.CommandException;
import java.util.List;

/** Replaces the cluster's indexes with those of another server or cluster. */
public final class IndexSync {
  private IndexSync() {}

  /**
   * Runs the request. Indexes that cannot be created are skipped and reported.
   *
   * @param checkFence throws if the request is obsolete; runs inside the compare-and-set
   */
  public static SyncIndexesResponse run(
      ClusterAccess cluster, SyncIndexesRequest request, Runnable checkFence) {
    SyncIndexesResponse.Builder response = SyncIndexesResponse.newBuilder();
    List<SearchIndex> wanted = List.of();
    for (SearchIndex index : request.getIndexesList()) {
      try {
        IndexImport.check(index, cluster.metadata());
        wanted = with(wanted, index, cluster.metadata().getFeatureLevel());
      } catch (CommandException e) {
        response.addProblems(IndexImport.describe(index, e));
      }
    }
    if (!request.getCheckOnly()) {
      replace(
          new ClusterIndexes(cluster, request.getMigrationRun()),
          wanted,
          request.getReplaceAliases(),
          checkFence);
    }
    return response.setReplacesAliases(request.getReplaceAliases()).build();
  }

  private static List<SearchIndex> with(
      List<SearchIndex> others, SearchIndex index, int featureLevel) {
    IndexSet set = new IndexSet(others);
    if (set.named(index.getName()) != null) {
      throw new CommandException("ERR the masters have different definitions of it");
    }
    set.define(index);
    set.replaceAliases(index);
    set.validate(featureLevel);
    return set.all();
  }

  private static void replace(
      ClusterIndexes indexes, List<SearchIndex> wanted, boolean withAliases, Runnable checkFence) {
    try {
      IndexSet current = indexes.read();
      indexes.change(set -> {
        checkFence.run();
        set.retainNames(wanted.stream().map(SearchIndex::getName).toList());
      });
      for (SearchIndex index : wanted) {
        if (!current.hasDefinition(index)) {
          indexes.change(set -> {
            checkFence.run();
            set.setAlias(index.getName(), null);
            set.define(index);
          });
        }
      }
      if (withAliases && !wanted.isEmpty()) {
        indexes.change(set -> {
          checkFence.run();
          wanted.forEach(set::replaceAliases);
        });
      }
    } catch (CommandException e) {
      throw IndexImport.noProgress(e);
    }
  }
}
