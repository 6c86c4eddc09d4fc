package io.flotilla.node.search;

import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.metadata.ClusterView;
import io.flotilla.node.metadata.RetryBudget;
import io.flotilla.node.routing.RouteTable;
import io.flotilla.node.search.QueryCall.Part;
import io.flotilla.node.search.ResultMemory.Reservation;
import io.flotilla.node.work.Computation;
import io.flotilla.search.request.RequestLimits;
import io.flotilla.search.request.SearchRequest;
import io.flotilla.search.request.SearchResult;
import io.flotilla.statemachine.bytes.ByteSink;
import io.flotilla.statemachine.bytes.SlotSet;
import io.flotilla.statemachine.command.CommandException;
import io.flotilla.statemachine.ids.NodeId;
import io.flotilla.statemachine.reply.Reply;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * One query on the client's node. It asks each shard's leader for the slots that it expects there,
 * and asks again for those that were not served. Each slot thus contributes exactly once, and
 * continuous slot moves cannot starve the query.
 */
final class ClusterQuery {
  /** Lets a shard's own error, which names the cause of a timeout, arrive first. */
  private static final long GRACE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** How often a pending call checks whether its shard has another leader. */
  private static final long LEADER_CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  /** Virtual threads are not preempted, so a long merge of few bytes yields this often. */
  private static final long TIME_SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  private static final int MAX_REQUEST_BYTES = 2 << 20;

  /** The longest varint of an argument's length. */
  private static final int LENGTH_BYTES = 4;

  private final Supplier<RouteTable> routes;
  private final SearchCalls calls;
  private final Index index;
  private final long version;
  private final byte[][] argv;
  private final Reservation memory;
  private final BooleanSupplier isAbandoned;
  private final SearchRequest request;
  private final long deadlineNanos;
  private final List<Reply> results = new ArrayList<>();
  private SlotSet missing = SlotSet.ALL;
  private long yieldedNanos;

  private record Pending(GroupId group, NodeId leader, long id, Future<Part> part) {}

  /** Parses a query on an index that was found at this metadata version or an earlier one. */
  ClusterQuery(
      Supplier<RouteTable> routes,
      SearchCalls calls,
      Index index,
      long version,
      byte[][] argv,
      Reservation memory,
      BooleanSupplier isAbandoned) {
    if (Arrays.stream(argv).mapToLong(each -> LENGTH_BYTES + each.length).sum()
        > MAX_REQUEST_BYTES) {
      throw new CommandException("The query and its arguments are larger than 2 MiB");
    }
    this.routes = routes;
    this.calls = calls;
    this.index = index;
    this.version = version;
    this.argv = argv;
    this.memory = memory;
    this.isAbandoned = isAbandoned;
    this.request =
        Computation.call(
            QueryCall.bytes(argv),
            () -> SearchRequest.parse(index.definition(), argv, memory::add));
    this.deadlineNanos = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(request.timeoutMillis());
  }

  /** Blocks until it has the complete result, or throws the client's error. */
  SearchResult run(boolean resp3) {
    if (!new RetryBudget(Duration.ofMillis(request.timeoutMillis())).retryUntil(this::askLeaders)) {
      throw new CommandException(
          "CLUSTERDOWN No leader served hash slot "
              + missing.first()
              + " before the search timed out");
    }
    yieldedNanos = System.nanoTime();
    RequestLimits limits = new RequestLimits(this::yieldingNanoTime, deadlineNanos, memory::add);
    return Computation.call(
        memory.bytes(),
        () -> {
          requireClient();
          return request.merge(results, resp3, limits);
        });
  }

  private void requireClient() {
    if (isAbandoned.getAsBoolean()) {
      throw new CommandException(RequestLimits.TIMEOUT);
    }
  }

  private boolean askLeaders() {
    requireClient();
    RouteTable table = routes.get();
    List<Pending> pending = new ArrayList<>();
    for (ClusterView.Shard shard : table.view().shardsWithSlots()) {
      SlotSet slots = QueryCall.slotsOf(shard.slots()).intersection(missing);
      NodeId leader = table.leader(shard);
      if (leader != null && !slots.isEmpty()) {
        pending.add(ask(shard.group(), leader, slots));
      }
    }
    try {
      for (Pending each : pending) {
        Part part = await(each);
        if (!part.slots().isEmpty()) {
          results.add(part.result());
          missing = missing.minus(part.slots());
        }
      }
    } finally {
      pending.stream()
          .filter(each -> !each.part.isDone())
          .forEach(each -> calls.cancel(each.leader, each.id));
    }
    return missing.isEmpty();
  }

  private Pending ask(GroupId group, NodeId leader, SlotSet slots) {
    long leftNanos = Math.max(0, deadlineNanos - System.nanoTime());
    long id = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE);
    ByteSink body = new QueryCall(group, index.id(), version, leftNanos, slots, argv, id).encode();
    memory.add(2L * body.size());
    Duration timeout = Duration.ofNanos(leftNanos + GRACE_NANOS);
    FutureTask<Part> part =
        new FutureTask<>(() -> {
          Reply reply = calls.call(leader, SearchCalls.Service.QUERY, body, timeout, memory);
          memory.add(-2L * body.size());
          return Part.of(reply);
        });
    Thread.startVirtualThread(part);
    return new Pending(group, leader, id, part);
  }

  private Part await(Pending pending) {
    while (true) {
      Part part = ShardQuery.poll(pending.part, LEADER_CHECK_NANOS);
      if (part != null) {
        return part;
      }
      requireClient();
      if (System.nanoTime() - deadlineNanos >= GRACE_NANOS) {
        throw new CommandException(RequestLimits.TIMEOUT);
      }
      RouteTable table = routes.get();
      ClusterView.Shard shard = table.view().shard(pending.group);
      if (shard == null || !pending.leader.equals(table.leader(shard))) {
        return Part.NONE;
      }
    }
  }

  @SuppressWarnings("ThreadPriorityCheck") // only a yield unmounts a busy virtual thread
  private long yieldingNanoTime() {
    requireClient();
    long nowNanos = System.nanoTime();
    if (nowNanos - yieldedNanos > TIME_SLICE_NANOS) {
      Thread.yield();
      yieldedNanos = System.nanoTime();
    }
    return nowNanos;
  }
}
