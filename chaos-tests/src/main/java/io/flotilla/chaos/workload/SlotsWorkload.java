package io.flotilla.chaos.workload;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Completion;
import io.flotilla.chaos.history.History;
import io.flotilla.chaos.history.Operation;
import io.flotilla.chaos.resp.RespValue;
import io.flotilla.proto.admin.AdminGrpc.AdminBlockingStub;
import io.flotilla.proto.admin.CancelOperationRequest;
import io.flotilla.proto.admin.ListOperationsRequest;
import io.flotilla.proto.admin.ListOperationsResponse;
import io.flotilla.proto.admin.ListShardsRequest;
import io.flotilla.proto.admin.MoveSlotsRequest;
import io.flotilla.proto.admin.OperationState;
import io.flotilla.proto.admin.OperationStatus;
import io.flotilla.proto.admin.ShardStatus;
import io.flotilla.proto.admin.SlotRange;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Moves slots continuously. This workload checks that every move finishes; the other workloads
 * check the effect on the data. Slots move in blocks, so that the log checker has few migration
 * paths to follow.
 */
public final class SlotsWorkload implements Workload {
  private static final int BLOCK_SLOTS = 1024;
  private static final int BLOCKS = 16;

  /** One in this many moves is canceled at a random point. */
  private static final int CANCEL_ONE_IN = 8;

  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final Duration INTERVAL = Duration.ofMillis(300);

  private final History<String, Long> history;
  private final Map<Long, OperationStatus> seen = new ConcurrentHashMap<>();
  private @Nullable Cluster cluster;

  public SlotsWorkload(AtomicInteger processes) {
    this.history = new History<>(processes);
  }

  @Override
  public void setCluster(Cluster target) {
    cluster = target;
  }

  @Override
  public String name() {
    return "slots";
  }

  @Override
  public int clients(int nodes) {
    return 1;
  }

  @Override
  public void step(ClientWorker worker) {
    LockSupport.parkNanos(INTERVAL.toNanos());
    if (!(worker.perform(
            history, "all moves have finished", this::checkMovesFinished, RespValue::number)
        instanceof Completion.Ok<Long>)) {
      return;
    }
    Random random = worker.random();
    List<ShardStatus> shards =
        tryCall(admin ->
                admin
                    .listShards(ListShardsRequest.newBuilder().setLocalOnly(true).build())
                    .getShardsList())
            .orElse(List.of());
    if (shards.isEmpty()) {
      return;
    }
    MoveSlotsRequest.Builder request =
        MoveSlotsRequest.newBuilder()
            .setToShard(shards.get(random.nextInt(shards.size())).getShardId())
            .setFreezeFirst(random.nextInt(5) == 0);
    random
        .ints(2, 0, BLOCKS)
        .forEach(block ->
            request.addSlots(
                SlotRange.newBuilder()
                    .setFirst(block * BLOCK_SLOTS)
                    .setLast((block + 1) * BLOCK_SLOTS - 1)));
    Optional<OperationStatus> started = tryCall(admin -> admin.moveSlots(request.build()));
    if (started.isPresent() && random.nextInt(CANCEL_ONE_IN) == 0) {
      LockSupport.parkNanos(random.nextLong(INTERVAL.toNanos()));
      tryCall(admin ->
          admin.cancelOperation(
              CancelOperationRequest.newBuilder().setNumber(started.get().getNumber()).build()));
    }
  }

  private <T> Optional<T> tryCall(Function<AdminBlockingStub, T> call) {
    return Objects.requireNonNull(cluster).tryCall(TIMEOUT, call);
  }

  private Completion<RespValue> checkMovesFinished() {
    Optional<ListOperationsResponse> all =
        tryCall(admin -> admin.listOperations(ListOperationsRequest.getDefaultInstance()));
    all.ifPresent(list ->
        list.getOperationsList().stream()
            .filter(OperationStatus::hasMoveSlots)
            .forEach(each -> seen.put(each.getNumber(), each)));
    return all.isPresent() && inState(OperationState.OPERATION_STATE_RUNNING).isEmpty()
        ? new Completion.Ok<>(new RespValue.Number(seen.size()))
        : new Completion.Fail<>("not yet");
  }

  private List<OperationStatus> inState(OperationState state) {
    return seen.values().stream().filter(each -> each.getState() == state).toList();
  }

  @Override
  public boolean finish(ClientWorker worker) {
    return Retries.untilOk(this::checkMovesFinished);
  }

  @Override
  public List<String> check() {
    return inState(OperationState.OPERATION_STATE_RUNNING).stream()
        .map(each -> "slot move did not finish: " + each)
        .toList();
  }

  @Override
  public String summary() {
    return "%d moves done, %d canceled, %d failed; %d keys moved"
        .formatted(
            inState(OperationState.OPERATION_STATE_DONE).size(),
            inState(OperationState.OPERATION_STATE_CANCELLED).size(),
            inState(OperationState.OPERATION_STATE_FAILED).size(),
            seen.values().stream().mapToLong(each -> each.getMoveSlots().getKeysMoved()).sum());
  }

  @Override
  public List<Operation<String, Long>> operations() {
    return history.operations();
  }
}
