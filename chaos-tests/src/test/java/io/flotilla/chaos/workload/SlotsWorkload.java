package io.flotilla.chaos.workload;

import io.flotilla.chaos.cluster.Cluster;
import io.flotilla.chaos.history.Ending;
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
 * An operator who moves slots all the time. That each move ends is judged here; what it does to the
 * data, by the other workloads. Slots go in blocks, so that the witness has few ways to follow.
 */
public final class SlotsWorkload implements Workload {
  private static final int BLOCK_SLOTS = 1024;
  private static final int BLOCKS = 16;

  /** One move in so many is cancelled, wherever it stands. */
  private static final int CANCELLED = 8;

  private static final Duration PATIENCE = Duration.ofSeconds(3);
  private static final Duration BETWEEN = Duration.ofMillis(300);

  private final History<String, Long> history;
  private final Map<Long, OperationStatus> seen = new ConcurrentHashMap<>();
  private @Nullable Cluster cluster;

  public SlotsWorkload(AtomicInteger processes) {
    this.history = new History<>(processes);
  }

  /** Says before the run whose slots move. */
  public void moves(Cluster of) {
    cluster = of;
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
  public void step(Actor actor) {
    LockSupport.parkNanos(BETWEEN.toNanos());
    if (!(actor.perform(history, "all moves have ended", this::haveEnded, RespValue::number)
        instanceof Ending.Ok<Long>)) {
      return;
    }
    Random random = actor.random();
    List<ShardStatus> shards =
        ask(admin ->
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
    Optional<OperationStatus> begun = ask(admin -> admin.moveSlots(request.build()));
    if (begun.isPresent() && random.nextInt(CANCELLED) == 0) {
      LockSupport.parkNanos(random.nextLong(BETWEEN.toNanos()));
      ask(admin ->
          admin.cancelOperation(
              CancelOperationRequest.newBuilder().setNumber(begun.get().getNumber()).build()));
    }
  }

  private <T> Optional<T> ask(Function<AdminBlockingStub, T> call) {
    return Objects.requireNonNull(cluster).maybeAsk(PATIENCE, call);
  }

  private Ending<RespValue> haveEnded() {
    Optional<ListOperationsResponse> all =
        ask(admin -> admin.listOperations(ListOperationsRequest.getDefaultInstance()));
    all.ifPresent(list ->
        list.getOperationsList().stream()
            .filter(OperationStatus::hasMoveSlots)
            .forEach(each -> seen.put(each.getNumber(), each)));
    return all.isPresent() && in(OperationState.OPERATION_STATE_RUNNING).isEmpty()
        ? new Ending.Ok<>(new RespValue.Number(seen.size()))
        : new Ending.Fail<>("not yet");
  }

  private List<OperationStatus> in(OperationState state) {
    return seen.values().stream().filter(each -> each.getState() == state).toList();
  }

  @Override
  public boolean finish(Actor actor) {
    return Endings.untilDone(this::haveEnded);
  }

  @Override
  public List<String> judge() {
    return in(OperationState.OPERATION_STATE_RUNNING).stream()
        .map(each -> "a move does not end: " + each)
        .toList();
  }

  @Override
  public String told() {
    return "%d moves done, %d cancelled, %d failed; %d keys moved"
        .formatted(
            in(OperationState.OPERATION_STATE_DONE).size(),
            in(OperationState.OPERATION_STATE_CANCELLED).size(),
            in(OperationState.OPERATION_STATE_FAILED).size(),
            seen.values().stream().mapToLong(each -> each.getMoveSlots().getKeysMoved()).sum());
  }

  @Override
  public List<Operation<String, Long>> operations() {
    return history.operations();
  }
}
