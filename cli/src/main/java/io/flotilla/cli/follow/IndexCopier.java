package io.flotilla.cli.follow;

import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.SourceIndexes;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.SyncIndexesRequest;
import io.flotilla.proto.follow.SyncIndexesResponse;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Makes Flotilla's search indexes equal to the source's, if it has search and database 0 is copied.
 * The aliases are made equal too, if the source lists them or the user names them.
 */
record IndexCopier(RedisSource source, FollowTarget target, FollowOptions options) {
  SourceIndexes read() throws IOException {
    return options.databases().copies(0)
        ? SourceIndexes.read(source, options.aliases())
        : SourceIndexes.NONE;
  }

  /** Counts the indexes in Flotilla that the migration would replace. */
  int countReplaced() throws IOException {
    int count = target.describe(DescribeTargetRequest.newBuilder()).getSearchIndexes();
    return count > 0 && read().listed() ? count : 0;
  }

  /** Sends the current definitions with this request, and returns why any cannot be copied. */
  List<String> sync(SyncIndexesRequest.Builder request) throws IOException {
    SourceIndexes indexes = read();
    List<String> problems = new ArrayList<>(indexes.problems());
    if (indexes.listed()
        && target.describe(DescribeTargetRequest.newBuilder()).hasSearchIndexes()) {
      request.setReplaceAliases(indexes.listsAliases() || !options.aliases().isEmpty());
      SyncIndexesResponse response =
          target.syncIndexes(request.addAllIndexes(indexes.definitions()));
      problems.addAll(response.getProblemsList());
      if (request.getReplaceAliases()
          && !response.getReplacesAliases()
          && indexes.definitions().stream().anyMatch(index -> index.getAliasesCount() > 0)) {
        problems.add("aliases: the node is too old to copy them; upgrade the cluster");
      }
    } else if (!indexes.definitions().isEmpty()) {
      problems.add("definitions: they need feature level 5; run `flotilla upgrade finalize`");
    }
    return problems;
  }
}
