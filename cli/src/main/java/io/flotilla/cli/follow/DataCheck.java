package io.flotilla.cli.follow;

import com.google.protobuf.ByteString;
import io.flotilla.cli.client.ExitCode;
import io.flotilla.cli.redis.RedisReply;
import io.flotilla.cli.redis.RedisSource;
import io.flotilla.cli.redis.ServerInfo;
import io.flotilla.cli.redis.ValueReader;
import io.flotilla.proto.follow.DescribeTargetRequest;
import io.flotilla.proto.follow.KeyPage;
import io.flotilla.proto.follow.KeyProblem;
import io.flotilla.proto.follow.SourceValue;
import io.flotilla.proto.follow.SyncIndexesRequest;
import io.flotilla.proto.follow.SyncLibrariesRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds the source's data that Flotilla cannot store, before anything is copied.
 *
 * <p>TYPE reveals a missing data type cheaply, but only a value reveals an unknown encoding. A node
 * therefore decodes a sample of each database, and for {@code --check}, all of an untested server.
 */
final class DataCheck {
  private static final int SAMPLE_KEYS = 100;

  /** Bounds a request. A larger value is left to the copy, because DUMP blocks the source. */
  private static final int BATCH_BYTES = 1 << 20;

  private final RedisSource source;
  private final ValueReader reader;
  private final FollowTarget target;
  private final FollowOptions options;
  private final FollowProgress progress;
  private final boolean thorough;
  private final Problems problems = new Problems(warning -> {});

  DataCheck(
      RedisSource source,
      FollowTarget target,
      FollowOptions options,
      FollowProgress progress,
      boolean thorough) {
    this.source = source;
    this.reader = new ValueReader(source);
    this.target = target;
    this.options = options;
    this.progress = progress;
    this.thorough = thorough;
  }

  /**
   * Throws if the migration could not succeed with these options.
   *
   * @param copyHasStarted whether to check only formats, because the copy reports other problems
   */
  void run(boolean copyHasStarted) throws IOException {
    boolean needsTypes = !copyHasStarted && (thorough || !options.skipInvalid());
    for (ServerInfo master : source.masters()) {
      RedisReply modules = source.connection(master.address()).tryCall("MODULE", "LIST");
      boolean otherTypes =
          master.hasNewerTypes() || modules.isError() || !modules.elements().isEmpty();
      for (int database : options.databases().copied(master.databases())) {
        checkDatabase(master, database, needsTypes && otherTypes);
      }
    }
    if (copyHasStarted) {
      return;
    }
    problems.requireMostCopied(
        ExitCode.REFUSED, problems.keyCount(), options.databases().sum(source, ServerInfo::keys));
    if (source.isRedis7()) {
      problems.setLibraries(
          target
              .syncLibraries(
                  SyncLibrariesRequest.newBuilder()
                      .setCheckOnly(true)
                      .addAllPayloads(source.libraries()))
              .getProblemsList());
    }
    problems.setIndexes(
        new IndexCopier(source, target, options)
            .sync(SyncIndexesRequest.newBuilder().setCheckOnly(true)));
    if (!options.skipInvalid()) {
      problems.requireNone(ExitCode.REFUSED);
    }
    if (thorough) {
      problems.lines().forEach(line -> progress.event("Will be skipped: " + line + "."));
    }
  }

  private void checkDatabase(ServerInfo master, int database, boolean allTypes) throws IOException {
    List<String> supported =
        Preflight.supportedTypes(target.describe(DescribeTargetRequest.newBuilder()));
    long keysToDecode = thorough && master.isNewerThanTested() ? Long.MAX_VALUE : SAMPLE_KEYS;
    long checked = 0;
    KeyPage page = KeyPage.getDefaultInstance();
    do {
      page = source.scan(master, database, page.getCursor());
      List<ByteString> names = new ArrayList<>();
      for (var each : reader.types(database, page.getNamesList()).entrySet()) {
        if (!supported.contains(each.getValue())) {
          problems.update(
              KeyCopier.key(database, each.getKey()),
              Problems.of(
                  "a value of type " + each.getValue() + ", which Flotilla does not support"));
        } else if (keysToDecode > 0) {
          keysToDecode--;
          names.add(each.getKey());
        }
      }
      checkValues(database, names);
      checked += page.getNamesCount();
      progress.status("checked the types of " + checked + " of " + master.keys(database) + " keys");
    } while (!page.getCursor().isEmpty() && (allTypes || keysToDecode > 0));
  }

  private void checkValues(int database, List<ByteString> names) throws IOException {
    List<ByteString> batch = new ArrayList<>();
    long bytes = 0;
    for (var size : reader.sizes(database, names).entrySet()) {
      if (size.getValue() <= BATCH_BYTES) {
        batch.add(size.getKey());
        bytes += size.getValue();
      }
      if (bytes >= BATCH_BYTES) {
        decode(database, batch);
        batch.clear();
        bytes = 0;
      }
    }
    if (!batch.isEmpty()) {
      decode(database, batch);
    }
  }

  private void decode(int database, List<ByteString> names) throws IOException {
    DescribeTargetRequest.Builder request = DescribeTargetRequest.newBuilder();
    reader
        .dumps(database, names, 4 * BATCH_BYTES)
        .forEach((name, dump) -> {
          SourceValue value = dump.value();
          if (value != null) {
            request.addValues(value.toBuilder().setKey(KeyCopier.key(database, name)));
          }
        });
    List<KeyProblem> found = target.describe(request).getProblemsList();
    List<KeyProblem> unreadable = found.stream().filter(KeyProblem::getUnreadable).toList();
    if (!unreadable.isEmpty()) {
      throw Problems.unreadable(ExitCode.REFUSED, unreadable);
    }
    found.forEach(problem -> problems.update(problem.getKey(), problem));
  }
}
