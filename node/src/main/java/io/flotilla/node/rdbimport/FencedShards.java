package io.flotilla.node.rdbimport;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.proto.nodes.LoadOutcome;
import io.flotilla.proto.nodes.LoadRequest;
import io.flotilla.proto.nodes.LoadResponse;
import io.flotilla.proto.nodes.LoadVerdict;
import io.flotilla.proto.nodes.LoadWork;
import io.flotilla.statemachine.bytes.HashSlot;
import io.flotilla.statemachine.keyspace.Databases;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Sends work to the shards' leaders under a {@linkplain LoadFences fencing token}. Nothing is
 * retried: work without a reply ends the call with an {@link ImportException}.
 */
public final class FencedShards implements ShardLeaders {
  /** Work for the owner of a slot. */
  record Routed(int slot, LoadWork work) {}

  private final ShardLeaders leaders;
  private final ClusterView view;
  private final long token;
  private final ExecutorService executor;

  /** Creates a sender for one admin call. Reads may use the token 0. */
  public FencedShards(
      ShardLeaders leaders, ClusterView view, long token, ExecutorService executor) {
    this.leaders = leaders;
    this.view = view;
    this.token = token;
    this.executor = executor;
  }

  ClusterView view() {
    return view;
  }

  /** Sets the token on all shards, and waits until earlier writes can no longer take effect. */
  public void setFence() {
    logOnEachShard(true);
  }

  /** Throws unless the token is still current. */
  public void checkFence() {
    logOnEachShard(false);
  }

  private void logOnEachShard(boolean setsFence) {
    LoadWork harmless =
        ImportBatch.of(List.<byte[][]>of(ImportBatch.command(ImportBatch.arg("DBSIZE"))));
    for (GroupId group : owners(Databases.FIRST)) {
      load(
          group, request(group).setSetsFence(setsFence).setBounded(true).addWork(harmless).build());
    }
  }

  /** The shards that store a database, in the order of their first slots. */
  List<GroupId> owners(int database) {
    if (database != Databases.FIRST) {
      return List.of(owner(Databases.anchorSlot(database)));
    }
    // The owner can change only after the end of a range.
    IntStream boundaries =
        view.shards().stream()
            .flatMap(shard -> shard.slots().stream())
            .mapToInt(range -> range.last() + 1);
    return IntStream.concat(IntStream.of(0), boundaries)
        .filter(slot -> slot < HashSlot.COUNT)
        .sorted()
        .mapToObj(this::owner)
        .distinct()
        .toList();
  }

  GroupId owner(int slot) {
    ClusterView.Shard shard = view.shardOf(slot);
    if (shard == null) {
      throw unavailable("slot " + slot + " has no owner");
    }
    return shard.group();
  }

  /** Runs one read-only command on a shard. */
  LoadOutcome read(GroupId group, int database, String... command) {
    byte[][] argv = Arrays.stream(command).map(ImportBatch::arg).toArray(byte[][]::new);
    LoadWork.Builder work =
        ImportBatch.of(List.<byte[][]>of(argv)).toBuilder().setRead(true).setDatabase(database);
    LoadOutcome outcome =
        load(group, request(group).setBounded(true).addWork(work).build()).getOutcomes(0);
    if (!outcome.getError().isEmpty()) {
      throw unavailable(outcome.getError());
    }
    return outcome;
  }

  /** Runs the work, on all shards in parallel, and returns the outcomes in the same order. */
  List<LoadOutcome> run(List<Routed> all) {
    Map<GroupId, List<Integer>> indexes =
        IntStream.range(0, all.size())
            .boxed()
            .collect(Collectors.groupingBy(i -> owner(all.get(i).slot())));
    LoadOutcome[] outcomes = new LoadOutcome[all.size()];
    List<Future<?>> tasks = new ArrayList<>();
    indexes.forEach(
        (group, own) -> tasks.add(executor.submit(() -> runOnShard(group, own, all, outcomes))));
    tasks.forEach(ImportWaits::get);
    return Arrays.asList(outcomes);
  }

  private void runOnShard(
      GroupId group, List<Integer> indexes, List<Routed> all, LoadOutcome[] outcomes) {
    int done = 0;
    while (done < indexes.size()) {
      LoadRequest.Builder request = request(group);
      int end = Math.min(indexes.size(), done + KeyBatchLoader.CALL_KEYS);
      long bytes = 0;
      for (int i = done; i < end && bytes < KeyBatchLoader.CALL_BYTES; i++) {
        LoadWork work = all.get(indexes.get(i)).work();
        request.addWork(work);
        bytes += work.getSerializedSize();
      }
      for (LoadOutcome outcome : load(group, request.build()).getOutcomesList()) {
        outcomes[indexes.get(done++)] = outcome;
      }
    }
  }

  @Override
  public LoadResponse load(GroupId group, LoadRequest request) {
    LoadResponse response = leaders.load(group, request.toBuilder().setFence(token).build());
    for (LoadOutcome outcome : response.getOutcomesList()) {
      if (outcome.getVerdict() != LoadVerdict.LOAD_VERDICT_DONE) {
        throw unavailable("a request to a shard's leader failed: " + outcome.getError());
      }
    }
    if (!response.getSupportsFences()) {
      throw unavailable(
          "a shard's leader runs a version without `flotilla follow`: upgrade all nodes");
    }
    return response;
  }

  private static LoadRequest.Builder request(GroupId group) {
    return LoadRequest.newBuilder().setGroupId(group.toString());
  }

  private static ImportException unavailable(String reason) {
    return new ImportException(ImportException.Kind.NO_PROGRESS, reason);
  }
}
