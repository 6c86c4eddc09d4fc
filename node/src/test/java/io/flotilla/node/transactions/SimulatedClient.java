package io.flotilla.node.transactions;

import static io.flotilla.node.transactions.EventQueue.millis;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.flotilla.node.consensus.Failure;
import io.flotilla.node.consensus.GroupId;
import io.flotilla.node.forwarding.Call;
import io.flotilla.node.forwarding.ForwardedRequest;
import io.flotilla.node.forwarding.ForwardingStrand;
import io.flotilla.node.forwarding.ScriptCallReport;
import io.flotilla.node.shard.Request;
import io.flotilla.node.shard.ShardReplica;
import io.flotilla.node.shard.Strand;
import io.flotilla.node.shard.hooks.ConnectionListener;
import io.flotilla.node.shard.hooks.ReplyCapacity;
import io.flotilla.statemachine.acl.Denial;
import io.flotilla.statemachine.bytes.Ascii;
import io.flotilla.statemachine.command.CommandFlag;
import io.flotilla.statemachine.command.Scope;
import io.flotilla.statemachine.coordinator.Routing;
import io.flotilla.statemachine.ids.ShardId;
import io.flotilla.statemachine.keyspace.Databases;
import io.flotilla.statemachine.log.BatchItem;
import io.flotilla.statemachine.reply.Reply;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A connection at a plain port. It routes requests as a session does, and records them. */
final class SimulatedClient implements ConnectionListener {
  private static final long BLOCKING_NANOS = millis(100);

  private final ClusterSimulation cluster;
  private final int id;
  private final SimulatedProcess.Loop loop;
  private final ForwardingStrand strand;
  private final Queue<Routed> unread = new ArrayDeque<>();
  private final Map<String, Long> watchedVersions = new HashMap<>();
  private boolean hasLeft;

  SimulatedClient(ClusterSimulation cluster, SimulatedNode node, int id) {
    this.cluster = cluster;
    this.id = id;
    this.loop = cluster.random.nextBoolean() ? node.home : node.secondLoop;
    this.strand = node.forwarder.strand(loop, this, id);
  }

  /**
   * Whether it caches on the client side, so that it shares no transaction and reads at leaders.
   */
  boolean isTracking() {
    return id % 4 == 0;
  }

  /** Sends a request without waiting for earlier ones. */
  Invocation send(Program program) {
    Invocation invocation = new Invocation(id, program, cluster.events.nanos());
    cluster.history.add(invocation);
    unread.add(new Routed(invocation));
    loop.execute(() -> {
      while (!unread.isEmpty()) {
        var unused = strand.submit(unread.remove());
      }
    });
    if (program.blocks()) {
      loop.schedule(strand::withdrawBlocking, BLOCKING_NANOS);
    }
    return invocation;
  }

  /** Closes the connection while its last request blocks. */
  void leave() {
    hasLeft = true;
    loop.execute(strand::withdrawBlocking);
  }

  /** Returns a sender of reads that go straight to a replica, as at the cluster port. */
  Consumer<Program> readerAt(ShardReplica replica) {
    return readerAt(replica, Request.Kind.READ);
  }

  Consumer<Program> readerAt(ShardReplica replica, Request.Kind kind) {
    Strand direct = replica.strand(loop, this);
    return program -> {
      Routed routed = new Routed(new Invocation(id, program, cluster.events.nanos()));
      cluster.history.add(routed.invocation);
      byte[][] argv = ((BatchItem.Single) routed.item).argv();
      Request read =
          new Request(kind, requireNonNull(SimulatedNode.TABLE.find(argv)), argv) {
            @Override
            protected void onReply(Reply reply) {
              routed.onReply(reply, 0, List.of(), ScriptCallReport.EMPTY);
            }

            @Override
            protected void failed(Failure failure) {
              routed.failed(failure);
            }
          };
      loop.execute(() -> {
        var unused = direct.submit(read);
      });
    };
  }

  @Override
  public void onRequestsCompleted() {}

  @Override
  public void onBackpressureReleased() {}

  private final class Routed implements ForwardedRequest {
    private final Invocation invocation;
    private final Program program;
    private final List<String> watched;
    private final BatchItem item;
    private final GroupId route;

    Routed(Invocation invocation) {
      this.invocation = invocation;
      program = invocation.program;
      watched = program.form() == Program.Form.MULTI ? program.declared() : List.of();
      item =
          program.toItem(
              watched.stream()
                  .map(key ->
                      new BatchItem.Watched(
                          Ascii.bytes(key),
                          requireNonNull(watchedVersions.get(key)),
                          program.database()))
                  .toList());
      List<String> keys =
          switch (program.form()) {
            case COMMAND, MULTI -> program.keys();
            case CALL, PCALL -> program.declared();
          };
      route =
          keys.isEmpty()
              ? requireNonNull(cluster.view.shardOf(Databases.anchorSlot(program.database())))
                  .group()
              : cluster.ownerOf(program.database(), keys.getFirst()).group();
    }

    @Override
    public Kind kind() {
      if (program.is("WATCH")) {
        return Kind.UNLOGGED_READ;
      }
      if (program.blocks()) {
        return Kind.BLOCKING;
      }
      return item instanceof BatchItem.Single single
              && requireNonNull(SimulatedNode.TABLE.find(single.argv())).has(CommandFlag.READONLY)
          ? Kind.READ
          : Kind.WRITE;
    }

    @Override
    public Call call() {
      return new Call(
          item, Scope.plain(program.database(), cluster.isSplit), true, false, false, null);
    }

    @Override
    public GroupId route() {
      return route;
    }

    @Override
    public boolean needsCoordinator() {
      return cluster.isSplit
          && !program.is("WATCH")
          && Routing.needsCoordinator(
              SimulatedNode.TABLE, new ViewPlacement(cluster.view), program.database(), item);
    }

    @Override
    public List<ShardId> watchedShards() {
      return watched.stream().map(key -> cluster.ownerOf(program.database(), key).id()).toList();
    }

    @Override
    public boolean mayJoinGroup() {
      return (program.form() == Program.Form.COMMAND
              || Routing.mayJoinGroup(SimulatedNode.TABLE, item))
          && program.database() == 0
          && !program.is("FLUSHDB")
          && (kind() == Kind.READ || kind() == Kind.WRITE);
    }

    @Override
    public @Nullable Reply replyWithoutRunning() {
      return null;
    }

    @Override
    public boolean isTracked() {
      return isTracking();
    }

    @Override
    public boolean hasClientLeft() {
      return hasLeft;
    }

    @Override
    public ReplyCapacity replyCapacity() {
      return ReplyCapacity.ANY;
    }

    @Override
    public void whenCapacityAvailable(Runnable task) {
      task.run();
    }

    @Override
    public void orderPushesAfterReply() {}

    @Override
    public void onReply(
        Reply reply, long executionNanos, List<Denial> denials, ScriptCallReport scriptCalls) {
      if (program.is("WATCH") && reply instanceof Reply.Array versions) {
        watchedVersions.put(
            program.keys().getFirst(), ((Reply.Int) versions.elements().getFirst()).value());
      }
      invocation.reply = reply;
      end();
    }

    @Override
    public void failed(Failure failure) {
      assertThat(failure.toString()).doesNotContain("its coordinator failed");
      invocation.failure = failure;
      end();
    }

    private void end() {
      invocation.endedNanos = cluster.events.nanos();
      assertThat(invocation.ended.complete(invocation)).as("a request ends once").isTrue();
    }
  }
}
