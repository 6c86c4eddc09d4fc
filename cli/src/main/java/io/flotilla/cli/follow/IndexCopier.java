package io.flotilla.cli.follow;

import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.SourceIndexes;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.SyncIndexesRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Makes Flotilla's search indexes equal to the source's, if it has search and database 0 is copied.
 */
record IndexCopier(RedisSource source, FollowTarget target, DatabaseMapping mapping) {
  SourceIndexes read() throws IOException {
    return mapping.copies(0) ? SourceIndexes.read(source) : SourceIndexes.NONE;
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
      problems.addAll(
          target.syncIndexes(request.addAllIndexes(indexes.definitions())).getProblemsList());
    } else if (!indexes.definitions().isEmpty()) {
      problems.add("definitions: they need feature level 5; run `flotilla upgrade finalize`");
    }
    return problems;
  }
}
